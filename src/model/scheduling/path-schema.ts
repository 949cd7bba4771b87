// Schemas of the paths that containers need on a node, and of what its agent has found there (paths.ts).

import { z } from 'zod';

export const pathLimits = {
  /** Paths that nodes are asked for. A list of this length may be incomplete. */
  pathsMax: 512,
  /** Nodes are not asked for a longer path. */
  pathCharsMax: 512,
} as const;

export const requiredPathSchema = z.strictObject({
  path: z.string().max(pathLimits.pathCharsMax).describe('The source of a mount.'),
  remote: z.literal(true).optional().describe('It counts only on a network file system.'),
});

export const pathStateSchema = z
  .enum(['present', 'missing', 'unresponsive'])
  .describe('Whether the node has it. unresponsive: its file system hangs.');

export const nodePathsSchema = z
  .array(requiredPathSchema.extend({ state: pathStateSchema }))
  .optional()
  .describe(
    'The paths that services and jobs mount, and that a node must already have. Absent: its agent does not report them.',
  );

export type RequiredPath = z.infer<typeof requiredPathSchema>;
export type PathState = z.infer<typeof pathStateSchema>;
