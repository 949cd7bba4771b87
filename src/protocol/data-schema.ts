// Schemas of the data that replicas keep on their nodes (binding.ts).

import { z } from 'zod';

const pathsSchema = z.array(z.string().max(4_096)).max(256);

export const replicaDataSchema = z.strictObject({
  mounts: pathsSchema.describe('Sources of its writable mounts, except shared ones, sockets and devices.'),
  imageVolumes: pathsSchema.describe('Paths in its container that the image declares as VOLUME.'),
});

export const bindingSchema = z.strictObject({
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

export type ReplicaData = z.infer<typeof replicaDataSchema>;
export type Binding = z.infer<typeof bindingSchema>;
