// Requests and responses for access tokens and dashboard sessions.

import { z } from 'zod';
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
  routed: z
    .literal(true)
    .optional()
    .describe('The request came through a route with `dashboard: true`, which fails over between peers.'),
  delegated: z
    .literal(true)
    .optional()
    .describe('Another session made its login link. It ends with that session, and cannot make links.'),
});

export const loginLinkSchema = z.strictObject({
  path: z.string().describe('Append it to the URL of any peer. In an insecure cluster it is `/`.'),
  ttlSeconds: z.int().optional().describe('How long the link is valid. Absent in an insecure cluster.'),
});

export type SessionResponse = z.infer<typeof sessionResponseSchema>;
export type LoginLink = z.infer<typeof loginLinkSchema>;
