// Single files of a volume, or of an entry of its history. file-names.ts has the notation of names and paths.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { historyEntrySchema, restoreBodySchema } from './history-schema.ts';

const volumeFileSchema = z.strictObject({
  name: z
    .string()
    .describe(String.raw`Its name. Control characters and bytes that are not UTF-8 are written as \xNN.`),
  type: z.enum(['file', 'directory', 'link', 'other']).describe('`link` is a symbolic link.'),
  sizeBytes: z.number().min(0).describe('The size of a file, and otherwise 0.'),
  modified: z.iso.datetime().describe('When its content last changed.'),
});

export const volumeFilesSchema = z.strictObject({
  path: z.string().describe('The directory, without a slash at either end. Empty for the root.'),
  files: z.array(volumeFileSchema).describe('In the order of the bytes of their names.'),
  next: z.string().optional().describe('The value of `after` for the next page. Absent on the last one.'),
});

export const volumeTextSchema = z.strictObject({
  text: z.string().describe('The content, with its line ends and byte order mark.'),
  sha256: z.string().describe('Of the content, in hex. Pass it as `replaces` when you upload a new version.'),
});

export const uploadSchema = z.strictObject({
  bytes: z.int().min(0).max(limits.copyBytesMax),
  /** The SHA-256 of the file that it replaces, or `any`. Absent: there must be none. */
  replaces: z
    .string()
    .regex(/^(any|[\da-f]{64})$/, 'must be "any", or a SHA-256 in hex')
    .optional(),
});

export const downloadLinkSchema = z.strictObject({
  path: z
    .string()
    .max(16_384)
    .regex(/^\/api\/volumes\/[^/?]+\/file\?/)
    .describe('The path and query of the download.'),
});

export const restorePathBodySchema = z.strictObject({
  at: restoreBodySchema.shape.at
    .unwrap()
    .describe('The id of an entry of the history, or an RFC 3339 time for the newest entry at or before it.'),
  path: z.string().describe('The file or directory, from the root of the volume.'),
});

export const pathRestoredSchema = z.strictObject({
  files: z
    .int()
    .describe('The number of files and links that were written. The others were already the same.'),
  kept: z
    .string()
    .max(128)
    .optional()
    .describe('The entry of the history with the replaced files. Absent: none were replaced.'),
});

export const pathRestoreSchema = z.strictObject({
  id: z.string().describe('Its id.'),
  path: restorePathBodySchema.shape.path,
  entry: historyEntrySchema.describe('Where the files are from.'),
  doneBytes: z.number().describe('The bytes that were transferred so far.'),
  result: pathRestoredSchema.optional().describe('Present once it has succeeded.'),
  error: z.string().optional().describe('Why it has failed.'),
});

export type PathRestore = z.infer<typeof pathRestoreSchema>;
export type PathRestored = z.infer<typeof pathRestoredSchema>;
export type Upload = z.infer<typeof uploadSchema>;
export type VolumeText = z.infer<typeof volumeTextSchema>;
export type VolumeFiles = z.infer<typeof volumeFilesSchema>;
