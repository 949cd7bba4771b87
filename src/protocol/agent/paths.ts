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
