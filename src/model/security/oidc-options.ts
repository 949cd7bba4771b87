// The setting `orion-oidc`: the OpenID Connect provider whose users may log in to the dashboard, and their roles.

import { z } from 'zod';
import { hash128 } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import { rememberLast } from '../../lib/remember-last.ts';
import { parseYamlSetting, validOrUndefined } from '../documents/yaml-setting.ts';
import { nameSchema } from '../name-schema.ts';
import { namePattern } from '../names.ts';
import type { Setting } from '../objects.ts';
import { inheritedAnnotation } from './privileges.ts';
import { includes, type Role, roles } from './roles.ts';

export const oidcSetting = 'orion-oidc';

const textCharsMax = 256;

const issuerSchema = z
  .url({
    protocol: /^https$/,
    abort: true,
    error: 'write the HTTPS URL of the provider, such as https://auth.example.org',
  })
  .max(textCharsMax)
  .transform((text) => new URL(text))
  .refine(
    (url) => url.username + url.password + url.search + url.hash === '',
    'remove the user name, password, query or fragment',
  )
  .refine((url) => !url.pathname.includes('/.well-known/'), 'remove /.well-known/ and the rest of the path')
  .refine((url) => !url.hostname.endsWith('.'), 'remove the dot at the end of the host')
  .transform((url) => withoutFinalSlash(url.href));

/** Both forms of an issuer have the same discovery document. */
export const withoutFinalSlash = (url: string): string => url.replace(/\/$/, '');

const grantsSchema = z.record(
  z.string().min(1).max(textCharsMax),
  z.enum(roles, { error: `write ${roles.join(', ').replace(/, (?=\w+$)/, ' or ')}` }),
);

const rolesRule = 'write groups or emails, such as roles: { groups: { admins: admin } }';

const rolesSchema = z
  .strictObject(
    {
      groups: grantsSchema.default({}),
      emails: grantsSchema
        .superRefine((grants, context) => {
          for (const email of Object.keys(grants).filter((one) => !/^[^\s@*]+@[^\s@*]+$/.test(one)))
            context.addIssue({ code: 'custom', path: [email], message: 'write one whole email address' });
        })
        .default({}),
    },
    { error: rolesRule },
  )
  .refine(({ groups, emails }) => Object.keys({ ...groups, ...emails }).length > 0, rolesRule);

const optionsSchema = z
  .strictObject(
    {
      issuer: issuerSchema,
      clientId: z.string({ error: 'write the id of the client, in quotes' }).min(1).max(textCharsMax),
      clientSecret: z
        .string()
        .regex(namePattern, 'write the name of a secret, and store the value with `orion secret set NAME`'),
      roles: rolesSchema,
      /** PEM of the CAs that signed the provider's certificate, if the system does not trust them. */
      ca: z
        .string()
        .regex(/-----BEGIN CERTIFICATE-----/, 'write a certificate in PEM, below `ca: |`')
        .max(limits.certificateTextMax)
        .optional(),
      /** The app of this cluster that is the provider (src/server/state/provider-protection.ts). */
      app: nameSchema.optional(),
      /** The admin's word that neither the provider nor a proxy before it runs in this cluster. */
      external: z.boolean().default(false),
    },
    { error: 'write options, such as issuer: https://auth.example.org' },
  )
  .refine(({ app, external }) => app === undefined || !external, {
    path: ['external'],
    error: 'remove it or `app`: the provider runs either in this cluster or outside',
  });

export type OidcOptions = z.infer<typeof optionsSchema>;

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseOidcOptions = (text: string): OidcOptions =>
  parseYamlSetting(oidcSetting, optionsSchema, text);

/** Undefined also for a setting that an earlier release has accepted and that is invalid, or that a developer may have written. */
export const oidcOptionsOf = rememberLast((setting: Setting | undefined): OidcOptions | undefined =>
  setting === undefined || inheritedAnnotation in setting.metadata.annotations
    ? undefined
    : validOrUndefined(parseOidcOptions, setting.spec.data),
);

export const providerHostOf = ({ issuer }: OidcOptions): string => new URL(issuer).hostname;

/** Changes when the setting names another provider or client, or is deleted and set again. */
export const providerIdOf = ({ metadata }: Setting, { issuer, clientId }: OidcOptions): string =>
  hash128(JSON.stringify([metadata.uid, issuer, clientId]));

/** An entry of `roles`. */
export interface RoleGrant {
  readonly list: keyof OidcOptions['roles'];
  readonly key: string;
  readonly role: Role;
}

export const grantsOf = ({ roles: granted }: OidcOptions): readonly RoleGrant[] =>
  (['groups', 'emails'] as const).flatMap((list) =>
    Object.entries(granted[list]).map(([key, role]) => ({ list, key, role })),
  );

/** What the session of a provider's user has in place of a token. */
export interface OidcLogin extends RoleGrant {
  /** No session of this login goes beyond this time. */
  readonly endsMs: number;
  /** Absent in the logins of 0.5.0. */
  readonly subject?: string;
}

export const oidcLoginMs = 86_400_000;

/** Begins the name of such a user in the audit. No token has a colon in its name. */
export const oidcUserPrefix = 'oidc:';

/** Whether the setting still grants a login from the provider with this id. */
export function isStillGranted(setting: Setting | undefined, providerId: string, login: RoleGrant): boolean {
  const options = oidcOptionsOf(setting);
  if (setting === undefined || options === undefined || providerIdOf(setting, options) !== providerId)
    return false;
  return grantsOf(options).some(
    ({ list, key, role }) => list === login.list && key === login.key && includes(role, login.role),
  );
}
