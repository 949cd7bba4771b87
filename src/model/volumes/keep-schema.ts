// What a replica of a new revision tells its agent to keep before it starts.

import { z } from 'zod';
import { imageIdSchema } from '../services/image-pin.ts';
import { volumeIdSchema } from '../services/volume-schema.ts';

export const rolloutKeepSchema = z.strictObject({
  volumes: z.array(volumeIdSchema).describe('The volumes of its group that are older than the rollout.'),
  rollout: z.iso.datetime().describe('When the rollout began. The same for all services of one apply.'),
  since: z.iso
    .datetime()
    .describe(
      'Later rollouts may have failed or been undone, so the data from before the first of them stays.',
    ),
  edits: z
    .array(z.iso.datetime())
    .optional()
    .describe(
      'Earlier rollouts that changed no image. The data from before any other stays for 7 more days. Absent before level 5.',
    ),
  isExpiring: z
    .literal(true)
    .optional()
    .describe(
      'The data is kept only for a change of the image, and only for 7 days. `keepBeforeRollout` does not count it.',
    ),
  lastImage: imageIdSchema
    .optional()
    .describe(
      'The image that has run before, with which the agent compares the next. Absent: only a restart can show a change.',
    ),
  isNewImage: z
    .literal(true)
    .optional()
    .describe('The rollout names another image, or other files for a process. Absent before level 5.'),
  hasOtherGroups: z
    .literal(true)
    .optional()
    .describe('Its app has further volumes. The leader has them kept, too, if the image changes.'),
});

export type RolloutKeep = z.infer<typeof rolloutKeepSchema>;
