// The stored form of a mount with `files` (mounted-files.ts).

import { z } from 'zod';
import { mountedFileLimits } from './mounted-files.ts';
import { archiveDigestSchema } from './source-schema.ts';

export const mountedArchiveSchema = z.strictObject({
  digest: archiveDigestSchema.describe('Digest of the archive as it is stored.'),
  bytes: z.int().min(1).max(mountedFileLimits.archiveBytesMax).describe('Size of that archive.'),
  key: z
    .string()
    .regex(/^[0-9a-f]{32}$/)
    .optional()
    .describe('Id of the key with which it is encrypted. Absent: it is a plain tar file.'),
  secret: z
    .string()
    .regex(/^[0-9a-f]{64}\.[0-9a-f]{64}$/)
    .optional()
    .describe(
      'Only in requests, in place of `key`: the key, a dot, and the SHA-256 of the plain archive, in hex.',
    ),
});

export type MountedArchive = z.infer<typeof mountedArchiveSchema>;

export const mountedFilesSchema = z
  .array(
    z.strictObject({
      files: mountedArchiveSchema.describe('The archive with the file or directory.'),
      target: z.string().describe('Its path in the container.'),
    }),
  )
  .min(1)
  .optional()
  .describe('Read-only files that the cluster distributes. A manifest lists them in `mounts`.');
