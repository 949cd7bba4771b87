// Secrets as they are set: sealed by the client, or as text that the peer seals at once.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';

export const secretKeySchema = z.strictObject({
  generation: z.int().min(1).describe('Increases with each `orion cert rotate`.'),
  publicKey: z.string().describe('X25519, in base64url.'),
});

/** The key to which clients seal secrets. */
export type SecretKey = z.infer<typeof secretKeySchema>;

/** Beside the text: an initial value of 12 bytes, and a tag of 16. */
const sealingBytes = 28;

/** Of the secret that is sealed in `data`. */
export const secretBytesOf = (data: string): number => Math.floor((data.length * 3) / 4) - sealingBytes;

const sealedBodySchema = z.strictObject({
  version: z
    .string()
    .regex(/^[\w-]{16}$/)
    .describe('12 random bytes in base64url.'),
  data: z
    .string()
    .regex(/^[\w-]+$/)
    .refine((data) => secretBytesOf(data) >= 0, 'it is too short to be sealed')
    .refine((data) => secretBytesOf(data) <= limits.secretBytesMax, {
      message: `a secret holds at most ${limits.secretBytesMax} bytes`,
    })
    .describe('The secret, encrypted with its own key (AES-256-GCM).'),
  key: z
    .string()
    .regex(/^[\w-]{43}\.[\w-]{80}$/)
    .describe('That key, sealed to the public key of the cluster.'),
  generation: z.int().min(1).describe('Generation of that public key.'),
});

export const stagedSchema = z
  .boolean()
  .optional()
  .describe('Services get the value with their next apply, and an undo restores the one before.');

/** `PUT /api/secrets/NAME`: `data` or `sealed`. */
export const secretBodySchema = z.strictObject({
  data: z.string().optional().describe(`the text; at most ${limits.secretBytesMax} bytes of UTF-8`),
  sealed: sealedBodySchema.optional().describe('the secret as `orion/client` seals it'),
  staged: stagedSchema,
});
export type SecretBody = z.infer<typeof secretBodySchema>;

/** How a client seals a secret before it sends it. */
export type SealSecret = (
  key: SecretKey,
  name: string,
  secret: string | Uint8Array,
) => NonNullable<SecretBody['sealed']>;
