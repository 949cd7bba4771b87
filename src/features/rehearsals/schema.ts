// Rehearsals: a node that would take an app over runs it in isolation, on its copy. That is the control of an update's trial
// (../updates/). The state is `status.rehearsal`, which is the same in all services of the app.
//
// R1. A rehearsal changes nothing of the app. No failover, and no other controller, reads its result.
// R2. It gives way to all other work on the app, and begins again afterwards. So does a new leader.
// R3. A result counts until the app has other services or revisions. Only a pass ends a failure before that.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';
import type { Rehearsal } from '../../model/services/rehearsal-schema.ts';

export type Verdict = Omit<Rehearsal, 'at'>;

/** Refused unless the app still has the request `id`. */
type OfRun = Fenced & { readonly name: string; readonly id: string };

export type RehearsalCommand =
  /** It takes the place of an earlier request. */
  | { readonly kind: 'rehearsal.start'; readonly name: string; readonly id: string }
  | (OfRun & { readonly kind: 'rehearsal.note'; readonly activity: string })
  /** Refused if the app no longer has these `revisions`. */
  | (OfRun & { readonly kind: 'rehearsal.end'; readonly revisions: string; readonly verdict: Verdict });

const startedSchema = z.strictObject({
  id: z.string().describe('`status.rehearsal.last` of its services has this id when it has ended.'),
});

export const rehearsalModel = {
  commands: commandSet<RehearsalCommand>({
    'rehearsal.start': true,
    'rehearsal.note': true,
    'rehearsal.end': true,
  }),
  responses: { RehearsalStarted: startedSchema },
  refusals: {
    'nothing-to-rehearse': (app: string) =>
      `The app "${app}" has only jobs, and a rehearsal starts services.`,
  },
} satisfies FeatureModel;
