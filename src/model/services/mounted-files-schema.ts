// The stored form of a mount with `files` (mounted-files.ts).

import { z } from 'zod';
import { mountSchema } from './container-schema.ts';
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

export const fileOriginSchema = z
  .strictObject({
    node: z.string().max(253).describe('The node from which they were sent.'),
    path: z.string().max(4_096).startsWith('/').describe('Their path there, without symbolic links.'),
    link: z.string().max(4_096).startsWith('/').optional().describe('The symbolic link that led to `path`.'),
    relabel: mountSchema.shape.relabel,
  })
  .describe(
    'Only in requests: on that node, a service mounts this path in place of the archive. Ignored without the role admin.',
  );

export type FileOrigin = z.infer<typeof fileOriginSchema>;
export type SentOrigin = FileOrigin & { readonly service: string; readonly target: string };

export const privilegedFilesSchema = z
  .literal(true)
  .optional()
  .describe(
    'They are files of a node, so the service needs the role admin, as it would to mount their path.',
  );

export const mountedFilesSchema = z
  .array(
    z.strictObject({
      files: mountedArchiveSchema.describe('The archive with the file or directory.'),
      target: z.string().describe('Its path in the container.'),
      origin: fileOriginSchema.optional(),
      privileged: privilegedFilesSchema,
    }),
  )
  .min(1)
  .optional()
  .describe('Read-only files that the cluster distributes. A manifest lists them in `mounts`.');
