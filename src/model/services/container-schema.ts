// The schema of what a service says of its container, and of the folders that containers and WebAssembly programs get.

import { z } from 'zod';

export const mountSchema = z.strictObject({
  source: z.string().describe('Absolute path on the node.'),
  target: z.string().describe('Absolute path where the program finds it.'),
  readOnly: z.literal(true).optional().describe('The program cannot change it. Absent: it can.'),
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
    .describe('When the image is fetched. Absent: when the node does not have it.'),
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
