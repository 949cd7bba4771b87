// The requests with which `orion start` turns data of a node into volumes (conversion.ts).

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import { firewallsSchema } from '../network/port-facts-schema.ts';
import { diskNameSchema } from './place-schema.ts';
import {
  conversionShape,
  originalMarksSchema,
  originalSourceSchema,
  pathViewSchema,
} from './status-schema.ts';

export const conversionLimits = {
  /** The originals of one survey or conversion. A group has no more volumes. */
  originalsMax: 256,
  /** The mounts of other containers that a survey lists for one original. */
  foreignMountsMax: 16,
  /** The other mounted paths with which a survey compares its originals. */
  neighboursMax: 1_024,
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
  protects: z
    .array(nameSchema)
    .max(conversionLimits.originalsMax)
    .readonly()
    .optional()
    .describe('The apps that get automatic failover when it succeeds. Absent: none.'),
});

const pathSchema = z
  .string()
  .max(4_096)
  .regex(/^\/[^\0]*$/, 'must be an absolute path');

export const showPathsBodySchema = z.strictObject({
  view: pathViewSchema.optional().describe('What they show. Absent: as before.'),
  moved: z
    .record(nameSchema, pathSchema)
    .optional()
    .describe('By volume: its new path, after a move of the project.'),
});

const composeProjectSchema = z.strictObject({
  name: z.string().max(255).describe('Its name in Compose.'),
  directory: pathSchema.describe('Its directory.'),
  file: z.string().max(255).describe('The name of its first file, without the directory.'),
  services: z
    .array(
      z.strictObject({
        name: z.string().max(255).describe('Its name in Compose.'),
        images: z.array(z.string().max(1_024)).max(4).describe('The names that its image may have.'),
      }),
    )
    .max(conversionLimits.neighboursMax)
    .describe('Its services.'),
});

/** The original of an earlier conversion. */
export const formerSchema = z.strictObject({
  volume: z.string(),
  node: z.string(),
  path: z.string(),
  readAt: z.string(),
  marks: originalMarksSchema.optional(),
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
        measures: z
          .boolean()
          .optional()
          .describe('Also finds its size. With `editedSince`: searches all of it instead.'),
        editedSince: z.iso
          .datetime()
          .optional()
          .describe("Also looks for a later change, by the node's clock."),
        returnedFrom: z
          .string()
          .max(253)
          .optional()
          .describe(
            'With `editedSince`: searches this volume instead, for a change since its path got its files.',
          ),
      }),
    )
    .max(conversionLimits.originalsMax)
    .describe('The data to inspect.'),
  neighbours: z
    .array(pathSchema)
    .max(conversionLimits.neighboursMax)
    .optional()
    .describe('Mounted paths, which may share files with the originals.'),
  project: composeProjectSchema
    .optional()
    .describe('Also finds the containers and images of this Compose project.'),
  recognise: z
    .array(pathSchema)
    .max(conversionLimits.neighboursMax)
    .optional()
    .describe('Also looks at these paths for the originals of earlier conversions.'),
  readsAddresses: z.boolean().optional().describe('Also asks the engine for the default addresses of ports.'),
  readsFirewall: z.boolean().optional().describe('Also reads the firewall of the machine.'),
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
  isCovered: z.boolean().optional().describe('It shows a volume, or the note about one.'),
  edited: z.string().optional().describe('A file that has changed since `editedSince`.'),
  isPartlySearched: z.boolean().optional().describe('It is too large to be searched for changes in time.'),
  within: z.array(z.string()).optional().describe('The neighbours that lead to it, or into it.'),
  above: z.array(z.string()).optional().describe('The neighbours that lead to a directory above it.'),
  hardLinked: z.array(z.string()).optional().describe('The neighbours that have hard links to its files.'),
  fileSystem: z
    .strictObject({
      mountPoint: z.string().describe('Where it is mounted.'),
      places: z
        .array(z.string())
        .describe("The named disks on it, and `default` if it has the agent's volumes."),
    })
    .optional()
    .describe('The file system that it is on.'),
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

const leftoversSchema = z.strictObject({
  project: z.string().optional().describe('The project of its containers. Absent: there are none.'),
  startsAtBoot: z.boolean().describe('A container has `restart: always`.'),
  services: z
    .array(
      z.strictObject({
        imageId: z.string().optional().describe('The id of its image. Absent: the node lacks that.'),
        imagePaths: z
          .array(z.string())
          .optional()
          .describe('The VOLUMEs of its image. Absent: the node lacks that.'),
        volumes: z
          .array(
            z.strictObject({
              path: z.string().describe('Its path in the container.'),
              volume: z.string().describe('Its name in the engine.'),
            }),
          )
          .describe('The volumes of its containers.'),
      }),
    )
    .describe('In the order of the request.'),
});

const recognisedSchema = z.strictObject({
  path: z.string().describe('From the request. The original is at, above or below it.'),
  volume: z.string().describe('The volume that has replaced the original.'),
  likeness: z
    .enum(['same', 'similar'])
    .describe('same: the original, or an exact copy; similar: it may be other data that looks alike.'),
  ownPath: z.string().optional().describe("The same place by the original's own path, if that still exists."),
});

export const nodeSurveyShape = {
  findings: z
    .array(findingSchema)
    .max(conversionLimits.originalsMax)
    .describe('In the order of the request.'),
  isMeasuring: z.boolean().describe('Some results are missing: repeat the request.'),
  spareBytes: z.number().describe('The space for volumes on this node, with that of unfinished conversions.'),
  realPaths: z
    .array(z.string())
    .max(conversionLimits.neighboursMax)
    .optional()
    .describe('The `neighbours` without symbolic links, in the order of the request.'),
  leftovers: leftoversSchema.optional().describe('What the engine has of `project`.'),
  recognised: z.array(recognisedSchema).optional().describe('For `recognise`.'),
  engineAddresses: z
    .strictObject({
      networks: z
        .array(
          z.strictObject({
            name: z.string().describe('Its name.'),
            address: z.string().optional().describe('Absent: all addresses.'),
          }),
        )
        .readonly()
        .describe("The engine's networks."),
      ofNewNetworks: z.string().optional().describe('That of a new network. Absent: all addresses.'),
    })
    .optional()
    .describe('For `readsAddresses`: where the engine binds a port that names no address.'),
  firewalls: firewallsSchema.optional().describe('For `readsFirewall`. Absent: the agent may not read it.'),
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

export const composeDataBodySchema = z.strictObject({
  volumes: z
    .array(nameSchema)
    .max(conversionLimits.neighboursMax)
    .describe('The volumes that the app mounts.'),
});

const foundNamesSchema = z.array(z.string().max(255)).max(conversionLimits.foreignMountsMax);

export const composeDataShape = {
  containers: foundNamesSchema.describe('Those of the project that have data.'),
  volumes: foundNamesSchema.describe('The volumes of the engine whose place new volumes would take.'),
};

export const composeDataListSchema = z.strictObject({
  items: z
    .array(z.strictObject({ node: z.string().describe('Its name.'), ...composeDataShape }))
    .describe('The nodes that have any.'),
});

export type ComposeData = z.infer<typeof composeDataListSchema>['items'][number];
export type Converted = z.infer<typeof convertedSchema>;
export type ConvertBody = z.infer<typeof convertBodySchema>;
export type ShowPathsBody = z.infer<typeof showPathsBodySchema>;
export type SurveyBody = z.infer<typeof surveyBodySchema>;
export type Survey = z.infer<typeof surveySchema>;
export type Finding = z.infer<typeof findingSchema>;
export type ComposeProject = z.infer<typeof composeProjectSchema>;
export type Leftovers = z.infer<typeof leftoversSchema>;
export type Former = z.infer<typeof formerSchema>;
export type Recognised = z.infer<typeof recognisedSchema>;
