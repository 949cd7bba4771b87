// `status.fallback` of a service whose rollout has failed or is paused (src/server/control/services/fallback.ts).

import { z } from 'zod';
import { causeSchema } from '../metadata.ts';

export const fallbackSchema = z
  .strictObject({
    revision: z.int().min(1).describe('The last complete revision. A missing replica starts with it.'),
    hasNewerData: z
      .literal(true)
      .optional()
      .describe('A later revision has run on the data of a replica, so that one does not start with it.'),
    appRevision: z
      .int()
      .optional()
      .describe(
        'A later image has run on its volumes. An undo with data to this revision of its app restores both.',
      ),
    failure: z
      .strictObject({
        replica: z.string().describe('The assignment. It may be gone.'),
        reason: z
          .enum(['ReplicaFailed', 'DeadlineExceeded'])
          .describe('The reason of the condition Progressing.'),
        message: z.string().describe('How it failed, with its last log lines.'),
        cause: causeSchema.optional().describe('What the message quotes.'),
      })
      .optional()
      .describe('The replica that failed the rollout. No further replica of its revision starts.'),
  })
  .describe('Present while its rollout has failed or is paused.');

export type Fallback = z.infer<typeof fallbackSchema>;
