// The token that admits one cluster to a hub: JSON in base64url.

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { OrionError } from '../../lib/errors.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { sha256Schema } from '../../model/services/named-file-schema.ts';
import { addressesSchema } from './schema.ts';

const invitationSchema = z.object({
  hub: nameSchema,
  member: nameSchema,
  secret: z.string(),
  /** The fingerprint of the hub's CA. */
  ca: sha256Schema,
  addresses: addressesSchema,
});

export type Invitation = z.infer<typeof invitationSchema>;

/** A hub stores only hashes of invitation secrets and link keys. Both are too long to guess, so every role may read the hashes. */
export const hashOf = (secret: string): string => createHash('sha256').update(secret).digest('hex');

export const encodeInvitation = (invitation: Invitation): string =>
  Buffer.from(JSON.stringify(invitation)).toString('base64url');

/** Throws INVALID. */
export function parseInvitation(token: string): Invitation {
  try {
    return invitationSchema.parse(JSON.parse(Buffer.from(token, 'base64url').toString()));
  } catch {
    throw new OrionError(
      'INVALID',
      'Invalid or incomplete token. Copy the whole line that `orion federation invite` printed.',
    );
  }
}
