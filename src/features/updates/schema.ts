// The commands and request bodies of updates. An update moves an app to newer images: it tries them on a copy
// of the data, stops the app, keeps a snapshot of its data, and starts the new images. If they fail, it rolls
// back both images and data. The leader's controller (controller.ts) does the work of each step, and apply
// (apply-steps.ts) records the next step in `status.update.run` of the services
// (src/model/services/update-schema.ts).
//
//   preparing ─▶ stopping ─▶ keeping ─▶ starting ─▶ updated
//                                          │ it fails, and nothing was served
//   an undo with data ─▶ stopping ◀────────┘
//                           └─▶ restoring ─▶ starting ─▶ undone, or reverted
//
// U1. An app has one update at a time. All its services have the same `run`, so a new leader continues at the
//     same step.
// U2. The app runs untouched until all nodes have the images, and the trial has passed.
// U3. No new image starts before the data is kept, and the earlier images start on it only after it was
//     restored. So the rollout of an update neither reverts nor falls back by itself.
// U4. orion restores data by itself only if no client can have been served since that data was kept. The log
//     entry that lets a replica serve also sets `noReturn`.
// U5. An update is a hold, so src/model/holds/admission.ts says what ends it, and what waits for it.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced } from '../../model/preconditions.ts';
import {
  exactImageSchema,
  releaseNotesSchema,
  type UpdateResult,
  type UpdateRun,
  type UpdateStatus,
} from '../../model/services/update-schema.ts';

const targetSchema = z.strictObject({
  service: nameSchema.describe('A service of the app.'),
  image: exactImageSchema.describe('NAME:TAG@DIGEST, in the repository of its current image.'),
});

const checkBodySchema = z.strictObject({
  app: nameSchema.optional().describe('Checks the services of this app, also those with `update: off`.'),
  service: nameSchema
    .optional()
    .describe(
      'Checks this service, and those of its app that share its version. With `to`, only those with the same image.',
    ),
  to: z
    .string()
    .regex(/^\w[\w.-]{0,127}$/, 'expected a tag, such as 2.1')
    .optional()
    .describe('Looks up this tag. For an app, it does so for the images that share their version.'),
  continuation: z.string().max(64).optional().describe('Of the previous response to the same request.'),
});

const listedSchema = z.strictObject({
  service: z.string().describe('Its name.'),
  app: z.string().describe('Its app.'),
  current: z.string().describe('The image that it runs, as NAME:TAG@DIGEST.'),
  available: z.string().describe('The newer one, in the same form.'),
  note: z.string().optional().describe('Why it is not applied automatically, or cannot be applied.'),
  releaseNotes: releaseNotesSchema.optional(),
});

const checkedSchema = z.strictObject({
  items: z.array(listedSchema).describe('The services with a newer image.'),
  higher: z
    .array(listedSchema)
    .optional()
    .describe('The services with a higher version that is only reported. These images have no digest.'),
  notes: z.array(z.string()).optional().describe('What the search for higher versions has left out.'),
  problems: z.array(z.string()).describe('A sentence for each service that could not be checked.'),
  warnings: z
    .array(z.string())
    .describe('What an update of the app would leave behind, or could not try or restore.'),
  continuation: z
    .string()
    .optional()
    .describe('The check is still running. Repeat the request with this to wait for its result.'),
});

const updateBodySchema = z.strictObject({
  images: z
    .array(targetSchema)
    .min(1)
    .optional()
    .describe('The new images. Absent: `status.update.available` of each service.'),
  trial: z.boolean().optional().describe('false: the images are not tried first.'),
});

const startedSchema = z.strictObject({
  id: z.string().describe('`status.update.result` of its services has this id when it has ended.'),
});

const undoPlanSchema = z.strictObject({
  revision: z.int().describe('The revision of the app to which it would return.'),
  services: z.array(z.string()).describe('The services that would go back.'),
  volumes: z.array(z.string()).describe('The volumes that would be restored.'),
  time: z.iso.datetime().optional().describe('The moment that their data shows.'),
  warnings: z.array(z.string()).describe('What would stay as it is.'),
});

export type UpdateTarget = z.infer<typeof targetSchema>;
export type CheckBody = z.infer<typeof checkBodySchema>;
export type Checked = z.infer<typeof checkedSchema>;
export type UpdateBody = z.infer<typeof updateBodySchema>;
export type DataUndoPlan = z.infer<typeof undoPlanSchema>;

/** The result of a check. It is ignored once the service has another revision. */
export interface Finding {
  readonly service: string;
  readonly revision: number;
  readonly available?: Omit<NonNullable<UpdateStatus['available']>, 'since'> | undefined;
  readonly higher?: Omit<NonNullable<UpdateStatus['higher']>, 'since'> | undefined;
  /** Why the check failed. The result of the last successful check then stays. */
  readonly problem?: string;
}

/** Refused unless the update `id` is in `step`. */
type AtStep = Fenced & { readonly id: string; readonly step: UpdateRun['step'] };

export type UpdateCommand =
  | (Fenced & { readonly kind: 'update.found'; readonly findings: readonly Finding[] })
  | {
      readonly kind: 'update.start';
      readonly id: string;
      readonly name: string;
      readonly targets: readonly UpdateTarget[];
      readonly skipsTrial?: true;
    }
  | {
      readonly kind: 'update.undo';
      readonly id: string;
      readonly name: string;
      /** As in `app.undo`. */
      readonly revision: number;
      /** Restores the data from before this log index, instead of that before the first change. */
      readonly dataSince?: number;
    }
  /** The step is done. */
  | (AtStep & { readonly kind: 'update.advance' })
  /** The step has failed. `isRejected`: the images are at fault. `staysStopped`: the data may not fit any images. */
  | (AtStep & {
      readonly kind: 'update.fail';
      readonly message: UpdateResult['message'];
      readonly isRejected?: true;
      readonly staysStopped?: true;
    });

export const updateModel = {
  commands: commandSet<UpdateCommand>({
    'update.found': true,
    'update.start': true,
    'update.undo': true,
    'update.advance': true,
    'update.fail': true,
  }),
  bodies: { CheckUpdatesBody: checkBodySchema, UpdateAppBody: updateBodySchema },
  responses: { CheckedUpdates: checkedSchema, UpdateStarted: startedSchema, DataUndoPlan: undoPlanSchema },
  refusals: {
    'update-running': (app: string) =>
      `The app "${app}" is being updated or restored: wait for the result, which \`orion events\` shows.`,
    'update-blocked': (app: string, obstacle: string) => `The app "${app}" cannot be updated: ${obstacle}.`,
  },
} satisfies FeatureModel;
