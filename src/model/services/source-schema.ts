// The schema of `source` of a service: program files that the cluster distributes.

import { z } from 'zod';

/** Names an archive by its content: SHA-256 of the tar file, uncompressed. */
export const archiveDigestSchema = z
  .string()
  .regex(/^sha256:[0-9a-f]{64}$/, 'the digest of an archive, as sha256: and 64 hexadecimal digits');

export const sourceSchema = z.strictObject({
  digest: archiveDigestSchema.describe('Digest of the archive with its files.'),
  bytes: z.int().min(0).describe('Size of that archive, uncompressed.'),
  git: z
    .strictObject({
      url: z.string().max(2_048).describe('URL of the repository.'),
      commit: z
        .string()
        .regex(/^[0-9a-f]{7,64}$/)
        .describe('The commit that was packed.'),
    })
    .optional()
    .describe('Where its files come from. Absent: from a directory.'),
});

export type Source = z.infer<typeof sourceSchema>;
