// The messages with which a replica has the data of its app kept that is outside of its own group, possibly on other nodes
// (agent/volumes/history/other-groups.ts, src/features/volumes/other-groups.ts).

import { z } from 'zod';
import { rolloutKeepSchema } from '../../model/volumes/keep-schema.ts';
import { agentCall, agentMessage } from './declare.ts';

export const keepErrorCharsMax = 1_000;

/** `early`: the old replica still runs. `final`: the new one starts next. */
const stageSchema = z.enum(['early', 'final']);

const requestShape = { assignmentId: z.string().max(128), rollout: z.iso.datetime(), stage: stageSchema };

/** The replica is about to run another image. Its agent repeats this until the data is kept. */
export const keepRequest = agentMessage({ type: 'keep.request', body: requestShape });

/** Why data was not kept although a manifest requires it. */
const errorSchema = z.string().max(keepErrorCharsMax).optional();

/** The response to each request. `unavailable`: the names of the volumes that cannot be read now. `isAlone`: no other replica of its service runs. */
export const keepProgress = agentMessage({
  type: 'keep.progress',
  body: {
    ...requestShape,
    isDone: z.boolean(),
    unavailable: z.array(z.string()),
    isAlone: z.boolean(),
    error: errorSchema,
  },
});

/** Keeps the data of one group for such a replica. A failure is a warning of the volumes. Doing it twice is harmless. */
export const keepGroup = agentCall({
  request: 'keep.group',
  response: 'keep.ended',
  body: { keep: rolloutKeepSchema, stage: stageSchema },
  result: { error: errorSchema },
  timeoutMs: 24 * 3_600_000,
});

export type KeepStage = z.infer<typeof stageSchema>;
export type KeepRequest = z.infer<z.ZodObject<typeof requestShape>>;
export type KeepProgress = Omit<z.infer<typeof keepProgress.schema>, 'type'>;
