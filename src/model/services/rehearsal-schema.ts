// The state of an app's rehearsals (src/features/rehearsals/schema.ts has the rules).

import { z } from 'zod';
import { timestampSchema } from '../metadata.ts';

export const rehearsalSchema = z.strictObject({
  at: timestampSchema.describe('When it ended.'),
  node: z.string().exactOptional().describe('The node that would take over. Absent: there is none.'),
  result: z
    .enum(['passed', 'failed', 'impossible'])
    .describe('failed: the app does not work on that node; impossible: it could not be tested.'),
  message: z.string().describe('The cause, with the last output of a service; or what a pass has left out.'),
});

const recordSchema = rehearsalSchema.extend({
  id: z.string().describe('Of its request.'),
  revisions: z.string().describe('A hash of the services and their revisions. It counts only for those.'),
});

export const rehearsalStatusSchema = z.strictObject({
  run: z
    .strictObject({
      id: z.string().describe('`last` has it afterwards.'),
      activity: z.string().optional().describe('What it does, or waits for. Absent: it waits for its turn.'),
    })
    .optional()
    .describe('The one that is requested, or in progress.'),
  last: recordSchema.optional().describe('The last one that has ended.'),
  failure: recordSchema.optional().describe('An earlier one that has failed, if none has passed since.'),
});

export type Rehearsal = z.infer<typeof rehearsalSchema>;
export type RehearsalRecord = z.infer<typeof recordSchema>;
export type RehearsalStatus = z.infer<typeof rehearsalStatusSchema>;
