// Schemas of the data that replicas keep on their nodes (binding.ts).

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';

const pathsSchema = z.array(z.string().max(4_096)).max(limits.dataPathsMax);

export const replicaDataSchema = z.strictObject({
  mounts: pathsSchema.describe('Sources of its writable mounts, except shared ones, sockets and devices.'),
  imageVolumes: pathsSchema.describe('Paths in its container that the image declares as VOLUME.'),
  written: z.literal(true).optional().describe('It has written data next to its source.'),
});

const bindingSchema = z.strictObject({
  index: z.int().min(0).describe('Index of the replica, or of the task.'),
  node: z.string().describe('The node that has its data.'),
  ...replicaDataSchema.shape,
  unconfirmed: z
    .literal(true)
    .optional()
    .describe('No agent has reported a start with this data yet, so its directories may not exist.'),
  released: z
    .literal(true)
    .optional()
    .describe('Set by `orion unbind`: the next replica starts elsewhere if this node cannot take it.'),
});

export const bindingsSchema = z
  .array(bindingSchema)
  .optional()
  .describe('The nodes that have its data, by index. Absent: none.');

export const leftDataSchema = z
  .array(
    z.strictObject({
      service: z.string().describe('Name of the service, or `job/NAME`.'),
      binding: bindingSchema.describe('Its last binding.'),
    }),
  )
  .optional()
  .describe('Data of deleted services and jobs. One that is created again is bound to it. Absent: none.');

export const unbindBodySchema = z.strictObject({
  node: z.string().min(1).optional().describe('Binds it to this node instead. Absent: releases it.'),
  index: z
    .int()
    .min(0)
    .optional()
    .describe(
      'Only this replica or task. Absent: those on nodes that are gone, down or drained, or else all.',
    ),
});

export type ReplicaData = z.infer<typeof replicaDataSchema>;
export type Binding = z.infer<typeof bindingSchema>;
