// The schema of a service's container options, and of the mounts of containers and WebAssembly programs.

import { z } from 'zod';

export const mountSchema = z.strictObject({
  source: z.string().describe('Absolute path on the node.'),
  target: z.string().describe('Absolute path at which the program sees it.'),
  readOnly: z.literal(true).optional().describe('Mounts it read-only. Absent: writable.'),
  shared: z
    .literal(true)
    .optional()
    .describe(
      'Any node will do, as with NFS or scratch space. Absent: a writable mount binds a replica to its node.',
    ),
});

export const containerSchema = z.strictObject({
  pull: z
    .enum(['always', 'never'])
    .optional()
    .describe('When to pull the image. Absent: when the node does not have it.'),
  credentials: z
    .string()
    .optional()
    .describe('Name of the secret with USER:PASSWORD for the registry. Absent: it needs none.'),
  user: z
    .string()
    .optional()
    .describe('User, or user:group, that the program runs as. Absent: that of the image.'),
  healthcheck: z
    .literal(false)
    .optional()
    .describe("false: ignore the image's HEALTHCHECK. Absent: it applies unless `health` has a check."),
});

export const mountRulesSchema = z.strictObject({
  directories: z.array(z.string()).describe('A mount within one of these must also resolve within one.'),
  inherited: z
    .strictObject({
      at: z.string().describe('When these rules began to apply.'),
      sources: z.array(z.string()).describe('Mounts that it had then.'),
    })
    .optional()
    .describe('Mounts that may still follow the symbolic links that existed then. Absent: none.'),
});

export type MountRules = z.infer<typeof mountRulesSchema>;
export type Mount = z.infer<typeof mountSchema>;
