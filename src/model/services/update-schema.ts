// The schemas of `spec.update`, which says how a service follows new images, and of `status.update`, which
// has the results of checks and the update in progress. src/features/updates/schema.ts describes the steps.

import { z } from 'zod';
import { scheduleProblem } from '../jobs/schedule.ts';
import { timestampSchema } from '../metadata.ts';
import { isTagRange } from './tag-ranges.ts';

const modeSchema = z
  .enum(['off', 'notify', 'auto'])
  .describe('notify: new images are reported; auto: they are also tried, and then applied.');

export const updatePolicySchema = z.strictObject({
  mode: modeSchema,
  tags: z
    .string()
    .max(100)
    .optional()
    .describe('A range of versions, such as ^2. Absent: a higher version is only reported.'),
  schedule: z
    .string()
    .max(200)
    .optional()
    .describe('A cron expression for automatic updates. Absent: as soon as an image is found.'),
});

/** As in a manifest, and in `x-orion`. */
export const writtenUpdateSchema = z
  .union([modeSchema, updatePolicySchema.extend({ mode: modeSchema.optional() })], {
    error: 'must be off, notify or auto, or { mode, tags, schedule } with tags in quotes, such as "^2"',
  })
  .superRefine((written, context) => {
    const { tags, schedule } = typeof written === 'string' ? {} : written;
    const problems = {
      tags:
        tags === undefined || isTagRange(tags) ? undefined : 'expected a range, such as ^2, ~2.1 or >=2 <4',
      schedule: schedule === undefined ? undefined : scheduleProblem(schedule),
    };
    for (const [field, message] of Object.entries(problems))
      if (message !== undefined) context.addIssue({ code: 'custom', path: [field], message });
  });

export const storedUpdate = (written: z.infer<typeof writtenUpdateSchema>): UpdatePolicy =>
  typeof written === 'string' ? { mode: written } : { ...written, mode: written.mode ?? 'notify' };

export const exactImageSchema = z
  .string()
  .max(512)
  .regex(/^[^@\s]+:\w[\w.-]{0,127}@sha(256|512):[\da-f]{64,128}$/, 'expected NAME:TAG@DIGEST');

export const releaseNotesSchema = z
  .string()
  .max(300)
  .regex(/^https?:\/\/[!-~]+$/)
  .describe('The page with its release notes, by the labels of the image.');

const runSchema = z.strictObject({
  id: z.string().describe('The same for all services of the app. `result` has it afterwards.'),
  step: z
    .enum(['preparing', 'stopping', 'keeping', 'restoring', 'starting'])
    .describe('preparing: the images are fetched and tried, while the app runs.'),
  actor: z.string().describe('The caller that requested it.'),
  services: z.int().describe('How many services the app has. Any other number ends the update.'),
  revision: z.int().describe('The revision of this service. Any other ends the update.'),
  image: exactImageSchema.optional().describe('The image that this service gets.'),
  returnsTo: z.int().optional().describe('The revision of this service that goes with the kept data.'),
  served: z.int().optional().describe('An earlier revision that still served when the app was stopped.'),
  resumes: z.literal(true).optional().describe('The update has stopped this service, and starts it again.'),
  edited: z
    .enum(['settings', 'image', 'new'])
    .optional()
    .describe('A user has changed or added this service meanwhile, which stays if the app goes back.'),
  editedFields: z
    .array(z.string())
    .optional()
    .describe('What has changed: fields of the spec, `env.NAME`, `labels` or `values`.'),
  isEditedByDeveloper: z.literal(true).optional().describe('A developer has made one of those changes.'),
  droppedEdit: z.string().optional().describe('Why they did not stay.'),
  interruption: z.string().optional().describe('Why it is about to end.'),
  skipsTrial: z.literal(true).optional().describe('The images are not tried first.'),
  keptAt: timestampSchema.optional().describe('Identifies the data from before the update.'),
  noReturn: z.string().optional().describe('Why orion does not restore images and data after a failure.'),
  isUndo: z.literal(true).optional().describe('It restores the earlier images and data.'),
  failure: z.string().optional().describe('Why it does that. Absent: a user has asked for it.'),
});

const resultSchema = z.strictObject({
  id: z.string().describe('Of the update.'),
  outcome: z
    .enum(['updated', 'undone', 'rejected', 'unchanged', 'reverted', 'failed'])
    .describe(
      'rejected: the trial failed; unchanged: it could not be done; reverted: it failed, and images and data were restored; failed: the app needs a user.',
    ),
  message: z.string().describe('What happened, with the last output of a service that failed.'),
  time: timestampSchema.describe('When it ended.'),
});

export const updateStatusSchema = z.strictObject({
  available: z
    .strictObject({
      image: exactImageSchema.describe('The newer image, as NAME:TAG@DIGEST.'),
      current: z.string().describe('The image that it runs, in the same form.'),
      since: timestampSchema.describe('When it was found.'),
      obstacle: z.string().optional().describe('Why it is only reported.'),
      releaseNotes: releaseNotesSchema.optional(),
    })
    .optional()
    .describe('Present while its registry has a newer image.'),
  higher: z
    .strictObject({
      tag: z.string().describe('Its tag.'),
      note: z.string().describe('Why it is only reported, with a hint.'),
      releaseNotes: releaseNotesSchema.optional(),
      since: timestampSchema.describe('When it was found.'),
    })
    .optional()
    .describe('A higher version that only an update to its tag applies.'),
  problem: z.string().optional().describe('Why its registry could not be asked.'),
  failedChecks: z.int().optional().describe('How many checks in a row have failed, counted up to 3.'),
  rejected: exactImageSchema.optional().describe('The last image that failed its trial.'),
  run: runSchema.optional().describe('The update of its app that is in progress.'),
  result: resultSchema.optional().describe('Of the last update of its app.'),
});

export type UpdatePolicy = z.infer<typeof updatePolicySchema>;
export type UpdateStatus = z.infer<typeof updateStatusSchema>;
export type UpdateRun = z.infer<typeof runSchema>;
export type UpdateResult = z.infer<typeof resultSchema>;
