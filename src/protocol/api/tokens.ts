// Requests and responses for access tokens and dashboard sessions.

import { z } from 'zod';
import { namePattern, nameRule } from '../../model/names.ts';
import { objectSchemas } from '../../model/objects.ts';
import { keyLimitsSchema } from '../../model/security/key-limits.ts';
import { roles, tokenRoles } from '../../model/security/roles.ts';

export const newTokenSchema = z.strictObject({
  token: z.string().describe('For the header `Authorization: Bearer TOKEN`. It cannot be retrieved later.'),
  object: objectSchemas.Token.describe('The stored object.'),
});

export const tokenBodySchema = z.strictObject({
  name: z.string().describe('Names its bearer in the audit.'),
  role: z.enum(tokenRoles).describe('What its bearer may do.'),
  ttlSeconds: z.int().min(1).optional().describe('How long it is valid. Absent: until it is revoked.'),
  ...keyLimitsSchema.shape,
});

/** 100 years. */
export const ttlSecondsMax = 3_153_600_000;

export const whoAmISchema = z.strictObject({ name: z.string(), role: z.string() });

export type AskedToken = z.infer<typeof tokenBodySchema>;
export type NewToken = z.infer<typeof newTokenSchema>;
export type WhoAmI = z.infer<typeof whoAmISchema>;

export const sessionResponseSchema = z.strictObject({
  name: z.string().describe('Name of the token that the session acts for.'),
  role: z.enum(roles).describe('What the session may do.'),
  ticket: z
    .string()
    .optional()
    .describe('For the header `Authorization: Ticket TICKET`. Absent in an insecure cluster.'),
  draftKey: z
    .string()
    .optional()
    .describe(
      'With `ticket`: the AES key, in base64, with which the dashboard stores the drafts of this user.',
    ),
  routed: z
    .literal(true)
    .optional()
    .describe('The request came through a route with `dashboard: true`, which fails over between peers.'),
  delegated: z
    .literal(true)
    .optional()
    .describe('Another session made its login link. It ends with that session, and cannot make links.'),
  limited: z
    .literal(true)
    .optional()
    .describe('It is from a QR code or single sign-on, and cannot give access.'),
  rememberable: z.literal(true).optional().describe('The browser is not remembered, and may ask to be.'),
  invited: z.literal(true).optional().describe('After a logout, the user needs a new invitation.'),
});

export const loginLinkSchema = z.strictObject({
  path: z.string().describe('Append it to the URL of any peer. In an insecure cluster it is `/`.'),
  ttlSeconds: z.int().optional().describe('How long the link is valid. Absent in an insecure cluster.'),
});

export type SessionResponse = z.infer<typeof sessionResponseSchema>;
export type LoginLink = z.infer<typeof loginLinkSchema>;

const deviceSchema = z.strictObject({
  id: z.string(),
  token: z.string().describe('Name of the token that it logs in as.'),
  browser: z.string().describe('Such as `Firefox on Linux`.'),
  createdAt: z.string().describe('RFC 3339.'),
  usedAt: z.string().describe('RFC 3339. It is updated at most once a day.'),
  endsAt: z
    .string()
    .optional()
    .describe('Only of a phone that a QR code has logged in: when its session ends at the latest. RFC 3339.'),
  isCurrent: z.boolean().describe('The session of the caller belongs to it.'),
});

export const deviceListSchema = z.strictObject({ items: z.array(deviceSchema) });

export const invitationBodySchema = z.strictObject({
  name: z.string().regex(namePattern, nameRule).describe('Of the token.'),
  role: z.enum(roles).describe('An existing token must have this role.'),
  ttlSeconds: z
    .int()
    .min(1)
    .max(ttlSecondsMax)
    .optional()
    .describe('How long a new token is valid. Absent: until it is revoked.'),
});

export const invitationLinkSchema = z.strictObject({
  path: z.string().describe('Append it to the URL of any peer. It cannot be retrieved later.'),
  expiresAt: z.string().describe('RFC 3339.'),
  created: z.boolean().describe('False if the token existed.'),
});

export const invitationCodeBodySchema = z.strictObject({
  code: z.string().max(4_096).describe('What follows `#invitation=` in the link.'),
});

export const acceptInvitationBodySchema = invitationCodeBodySchema.extend({
  remember: z.boolean().optional().describe('Also remember the browser. Default: false.'),
});

export const invitationSchema = invitationBodySchema.pick({ name: true, role: true });

export type RememberedDevice = z.infer<typeof deviceSchema>;
export type AskedInvitation = z.infer<typeof invitationBodySchema>;
export type InvitationLink = z.infer<typeof invitationLinkSchema>;
export type Invitation = z.infer<typeof invitationSchema>;
