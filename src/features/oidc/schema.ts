// The bodies of the routes of OpenID Connect.

import { z } from 'zod';
import type { FeatureModel } from '../../model/feature.ts';
import { oidcCallbackPath } from '../../model/security/sessions.ts';

const providerSchema = z.strictObject({
  host: z.string().optional().describe('The host of the provider. Absent: there is none.'),
});

const startBodySchema = z.strictObject({
  redirectUri: z
    .url({ protocol: /^https$/ })
    .max(512)
    .regex(new RegExp(`^https://[^/\\\\?#@]+${oidcCallbackPath}$`), `must be https://HOST${oidcCallbackPath}`)
    .describe('The page to which the provider returns the browser. It must be registered there.'),
});

const flowSchema = z.strictObject({
  url: z.string().describe('The page of the provider to open.'),
  flow: z.string().describe('The secrets of this login, encrypted. Only this browser may have them.'),
});

const finishBodySchema = z.strictObject({
  flow: flowSchema.shape.flow,
  query: z.string().describe('The query with which the provider has returned the browser.'),
});

export type OidcProvider = z.infer<typeof providerSchema>;
export type OidcFlow = z.infer<typeof flowSchema>;

export const oidcModel = {
  commands: {},
  bodies: { OidcStartBody: startBodySchema, OidcFinishBody: finishBodySchema },
  responses: { OidcProvider: providerSchema, OidcFlow: flowSchema },
} satisfies FeatureModel;
