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

const accountSchema = z.strictObject({
  email: z.string().describe('In lower case.'),
  subject: z.string().describe('The id of the account at the provider.'),
  username: z.string().optional().describe('Its name at its first login.'),
  boundAt: z.string().describe('RFC 3339.'),
});

export type OidcAccount = z.infer<typeof accountSchema>;
export type OidcProvider = z.infer<typeof providerSchema>;
export type OidcFlow = z.infer<typeof flowSchema>;

export const oidcModel = {
  commands: {},
  bodies: { OidcStartBody: startBodySchema, OidcFinishBody: finishBodySchema },
  responses: {
    OidcProvider: providerSchema,
    OidcFlow: flowSchema,
    OidcAccountList: z.strictObject({ items: z.array(accountSchema) }),
  },
} satisfies FeatureModel;
