// The leader asks an agent which of the paths that containers mount its node has (src/model/scheduling/paths.ts).

import { z } from 'zod';
import { pathLimits, pathStateSchema, requiredPathSchema } from '../../model/scheduling/path-schema.ts';
import { agentCall } from './declare.ts';

/** The states are in the order of the paths. `directories`: those that developers may mount; none in an insecure cluster. */
export const checkPaths = agentCall({
  request: 'paths.check',
  response: 'paths.checked',
  body: { paths: z.array(requiredPathSchema).max(pathLimits.pathsMax), directories: z.array(z.string()) },
  result: { states: z.array(pathStateSchema).max(pathLimits.pathsMax) },
  timeoutMs: 30_000,
});

const mountedShareSchema = z.strictObject({
  point: z.string().max(4_096),
  type: z.string().max(16),
  /** The address or name of its server. */
  host: z.string().max(256),
});

export type MountedShare = z.infer<typeof mountedShareSchema>;

/** The NFS and CIFS shares that the node has mounted. */
export const listShares = agentCall({
  request: 'paths.listShares',
  response: 'paths.listedShares',
  body: {},
  result: { shares: z.array(mountedShareSchema).max(pathLimits.pathsMax) },
  timeoutMs: 3_000,
});

/** `ids`, in the order of the paths: equal on nodes that see the same files; null without files. Absent: the node cannot tell. */
export const findFiles = agentCall({
  request: 'paths.findFiles',
  response: 'paths.foundFiles',
  body: { paths: z.array(z.string()).max(pathLimits.pathsMax), directories: z.array(z.string()) },
  result: { ids: z.array(z.string().max(512).nullable()).max(pathLimits.pathsMax).optional() },
  timeoutMs: 30_000,
});
