// A place is a directory of a node that has volumes and copies. It gets an identity when it is first used, and is missing without it.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';

export const placesMax = 64;

export const diskNameSchema = nameSchema.refine(
  (name) => name !== 'default',
  "is reserved for the agent's directory",
);

export const namedDiskSchema = z.strictObject({
  name: diskNameSchema.describe('The name that volumes give as `disk`.'),
  path: z
    .string()
    .max(1_024)
    .describe('A directory of the node. The data is in its subdirectory `orion-volumes`.'),
});

export const diskSpaceSchema = z.strictObject({
  disk: z.string().max(63).describe('Its name.'),
  totalBytes: z.number().min(0).describe('The size of its file system.'),
  freeBytes: z.number().min(0).describe('Its free space.'),
  spareBytes: z.number().describe('What copies may still take. Negative: the node refuses them.'),
});

export const placeSchema = z.strictObject({
  name: z
    .string()
    .max(63)
    .describe('`default`: the directory `volumes` of the agent. Otherwise a named disk.'),
  id: z.string().max(64).optional().describe('Its identity. Absent: it has not been used.'),
  problem: z
    .strictObject({
      kind: z
        .enum(['missing', 'failing'])
        .describe('missing: the directory lacks the identity; failing: it is read-only, or has I/O errors.'),
      message: z.string().max(4_096).describe('What the agent has found.'),
    })
    .optional()
    .describe('Why the node takes no volumes and no copies there.'),
});

export const nodePlacesSchema = z
  .array(
    placeSchema.extend({
      recordedIn: z.string().describe('The id of the cluster that has recorded it.'),
      isReinstalled: z
        .literal(true)
        .optional()
        .describe('Its machine has joined again with new keys, and has not found this identity since.'),
      isGivenUp: z
        .literal(true)
        .optional()
        .describe('Its loss was accepted, and the agent has yet to take the disk that is there.'),
    }),
  )
  .optional()
  .describe('The disks for its volumes and copies. Absent: it has used none.');

export type NamedDisk = z.infer<typeof namedDiskSchema>;
export type Place = z.infer<typeof placeSchema>;
export type RecordedPlace = NonNullable<z.infer<typeof nodePlacesSchema>>[number];
