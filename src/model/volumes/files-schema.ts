// Single files of a volume, or of an entry of its history. file-names.ts has the notation of names and paths.

import { z } from 'zod';

const volumeFileSchema = z.strictObject({
  name: z
    .string()
    .describe(String.raw`Its name. Control characters and bytes that are not UTF-8 are written as \xNN.`),
  type: z.enum(['file', 'directory', 'link', 'other']).describe('`link` is a symbolic link.'),
  sizeBytes: z.number().min(0).describe('The size of a file, and otherwise 0.'),
  modified: z.iso.datetime().describe('When its content last changed.'),
});

const volumeFilesSchema = z.strictObject({
  path: z.string().describe('The directory, without a slash at either end. Empty for the root.'),
  files: z.array(volumeFileSchema).describe('In the order of the bytes of their names.'),
  next: z.string().optional().describe('The value of `after` for the next page. Absent on the last one.'),
});

export type VolumeFiles = z.infer<typeof volumeFilesSchema>;
