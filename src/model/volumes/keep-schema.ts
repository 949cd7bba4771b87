// What a replica of a new revision tells its agent to keep before it starts.

import { z } from 'zod';
import { volumeIdSchema } from '../services/volume-schema.ts';

export const rolloutKeepSchema = z.strictObject({
  volumes: z.array(volumeIdSchema).describe('The volumes of its group that are older than the rollout.'),
  rollout: z.iso.datetime().describe('When the rollout began. The same for all services of one apply.'),
  since: z.iso
    .datetime()
    .describe(
      'Later rollouts may have failed or been undone, so the data from before the first of them stays.',
    ),
});

export type RolloutKeep = z.infer<typeof rolloutKeepSchema>;
