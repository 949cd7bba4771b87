// The requests with which `orion start --protect` turns data of a node into volumes (conversion.ts).

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import { diskNameSchema } from './place-schema.ts';
import { conversionShape, originalSourceSchema } from './status-schema.ts';

export const conversionLimits = {
  /** The originals of one survey or conversion. A group has no more volumes. */
  originalsMax: 256,
  /** The mounts of other containers that a survey lists for one original. */
  foreignMountsMax: 16,
} as const;

const convertedSchema = z.strictObject({
  volume: nameSchema.describe('The new volume.'),
  source: originalSourceSchema.describe('The data that it starts with.'),
  disk: diskNameSchema.optional().describe('The named disk of the new volume.'),
  ...conversionShape,
});

export const convertBodySchema = z.strictObject({
  node: nameSchema.describe('The node that has the data.'),
  volumes: z
    .array(convertedSchema)
    .min(1)
    .max(conversionLimits.originalsMax)
    .refine((all) => new Set(all.map(({ volume }) => volume)).size === all.length, 'a volume is listed twice')
    .describe('They change together.'),
});

export const surveyBodySchema = z.strictObject({
  originals: z
    .array(
      z.strictObject({
        source: originalSourceSchema.describe('Where it is.'),
        inner: z
          .array(z.string().max(4_096))
          .max(conversionLimits.originalsMax)
          .optional()
          .describe('Paths below it that the app also mounts. None may be a link.'),
        disk: diskNameSchema.optional().describe('The named disk of its volume, for `canMove`.'),
        measures: z.boolean().optional().describe('Also finds its size.'),
        editedSince: z.iso
          .datetime()
          .optional()
          .describe("Also looks for a later change, by the node's clock."),
      }),
    )
    .max(conversionLimits.originalsMax)
    .describe('The data to inspect.'),
});

const findingSchema = z.strictObject({
  kind: z
    .enum(['missing', 'directory', 'file', 'special', 'remote'])
    .describe('special: a socket, device or FIFO; remote: on a network file system.'),
  realPath: z.string().optional().describe('Its path without links.'),
  isEmpty: z.boolean().optional().describe('Of a directory.'),
  refusal: z.string().optional().describe('Why it cannot fill a volume.'),
  canMove: z.boolean().optional().describe('It can be renamed into a volume.'),
  bytes: z.number().optional().describe('The disk space that it takes.'),
  edited: z.string().optional().describe('A file that has changed since `editedSince`.'),
  isPartlySearched: z.boolean().optional().describe('It is too large to be searched for changes in time.'),
  foreignMounts: z
    .array(
      z.strictObject({
        container: z.string().describe('Its name.'),
        project: z.string().optional().describe('Its Compose project.'),
        directory: z.string().optional().describe('The directory of that project.'),
        isRunning: z.boolean().describe('Whether it runs.'),
        isWritable: z.boolean().describe('Whether it can write there.'),
        parent: z.string().optional().describe('The directory above it that the container mounts, if any.'),
      }),
    )
    .max(conversionLimits.foreignMountsMax)
    .optional()
    .describe('The containers that mount it, other than those of orion.'),
});

export const nodeSurveyShape = {
  findings: z
    .array(findingSchema)
    .max(conversionLimits.originalsMax)
    .describe('In the order of the request.'),
  isMeasuring: z.boolean().describe('Some sizes are missing: repeat the request.'),
  spareBytes: z.number().describe('The space for volumes on this node, with that of unfinished conversions.'),
};

export const surveySchema = z.strictObject({
  ...nodeSurveyShape,
  holderBytes: z.number().optional().describe('The most space for copies on another node. Absent: unknown.'),
  disks: z
    .array(
      z.strictObject({
        disk: z.string().describe('Its name.'),
        spareBytes: z.number().describe('The space for volumes on it.'),
        holderBytes: z.number().optional().describe('The most space on such a disk of another node.'),
      }),
    )
    .optional()
    .describe('The named disks of this node. Absent: none.'),
});

export type Converted = z.infer<typeof convertedSchema>;
export type ConvertBody = z.infer<typeof convertBodySchema>;
export type SurveyBody = z.infer<typeof surveyBodySchema>;
export type Survey = z.infer<typeof surveySchema>;
export type Finding = z.infer<typeof findingSchema>;
