// Schemas of the volumes that services, jobs and replicas mount. src/features/volumes has the kind Volume.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';

export const volumeMountSchema = z.strictObject({
  volume: z.string().describe('Name of the volume. Apply creates it if it does not exist.'),
  target: z
    .string()
    .optional()
    .describe(
      'Absolute path at which the program sees it. A process finds it in ORION_VOLUME_<NAME> instead.',
    ),
  readOnly: z.literal(true).optional().describe('Mounts it read-only. Absent: writable.'),
  subPath: z
    .string()
    .optional()
    .describe(
      'Mounts only this directory or file of the volume. A missing one is created as a directory. Absent: all of it.',
    ),
  fromImage: z
    .literal(true)
    .optional()
    .describe('The cluster has added it for a VOLUME of the image. Manifests do not list it.'),
});

export const placedVolumesSchema = z
  .array(
    z.strictObject({
      name: z.string().describe('Name of the volume.'),
      node: z.string().describe('The node that has it.'),
    }),
  )
  .optional()
  .describe('Those of its volumes that have a node. It runs only there. Absent: none.');

export const neededDisksSchema = z
  .array(
    z.strictObject({
      name: z.string().describe('Name of the disk.'),
      exceptOn: z.string().optional().describe('The node that has the volume already, on whichever disk.'),
    }),
  )
  .optional()
  .describe('The named disks that a node needs for its volumes. Absent: none.');

export const needsSyncSchema = z
  .literal(true)
  .optional()
  .describe('Its node must create a synchronous volume for it.');

export const needsWriteThroughSchema = z
  .array(z.string())
  .optional()
  .describe(
    "With `needsSync`: the disks that must not have the weaker promise. `default` is the agent's directory.",
  );

/** Agents build paths from both fields. */
export const volumeIdSchema = z.strictObject({
  name: nameSchema.describe('Name of the volume.'),
  uid: z
    .string()
    .regex(/^[\w-]{1,64}$/)
    .describe('Its uid.'),
});

export const volumeEpochSchema = volumeIdSchema.extend({ epoch: z.int().min(1).describe('Its epoch.') });

export const volumeClaimsSchema = z
  .array(
    volumeEpochSchema.extend({
      isNew: z
        .literal(true)
        .optional()
        .describe('Its agent creates it, and starts nothing on it until the cluster has recorded that.'),
      isSync: z.literal(true).optional().describe('Its files must be on their mirrored device.'),
      disk: z.string().optional().describe('With `isNew`: the named disk on which its agent creates it.'),
    }),
  )
  .optional()
  .describe('The volumes that its agent must find on the node. Absent: none.');

export const deletedVolumesSchema = z
  .array(volumeIdSchema)
  .optional()
  .describe('Deleted volumes whose data its agent has not removed yet. Absent: none.');

export type VolumeMount = z.infer<typeof volumeMountSchema>;
export type VolumeId = z.infer<typeof volumeIdSchema>;
export type VolumeEpoch = z.infer<typeof volumeEpochSchema>;
export type VolumeClaim = NonNullable<z.infer<typeof volumeClaimsSchema>>[number];
