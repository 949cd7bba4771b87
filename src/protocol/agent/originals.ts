// The leader asks an agent which original containers of adopted apps run on its node (src/features/originals/).

import { z } from 'zod';
import { agentCall } from './declare.ts';

export const originalLimits = { containersMax: 16, nameCharsMax: 128 } as const;

const nameSchema = z.string().max(originalLimits.nameCharsMax);
const runningOriginalSchema = z.object({ app: nameSchema, container: nameSchema });

export type RunningOriginal = z.infer<typeof runningOriginalSchema>;

/** The result is sorted by container. */
export const findOriginals = agentCall({
  request: 'originals.find',
  response: 'originals.found',
  body: { apps: z.array(z.string()) },
  result: { running: z.array(runningOriginalSchema).max(originalLimits.containersMax) },
  timeoutMs: 10_000,
});
