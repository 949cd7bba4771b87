// The states of jobs and runs, with their tones.

import { isActive } from '../../model/jobs/jobs.ts';
import type { Job, Run } from '../../model/objects.ts';
import { shownRunState } from '../explain/job-text.ts';
import { type Span, span, type Tone } from './cells.ts';
import type { World } from './world.ts';

const tones: Readonly<Record<ReturnType<typeof shownRunState>, Tone>> = {
  pending: 'warn',
  running: 'accent',
  cancelling: 'warn',
  succeeded: 'good',
  failed: 'bad',
  cancelled: 'dim',
  unknown: 'bad',
};

export const runSpan = (run: Run): Span => span(shownRunState(run), tones[shownRunState(run)]);

/** The state of its newest run. */
export const jobSpan = ({ status: { lastRun } }: Job): Span =>
  lastRun === undefined ? span('never ran', 'dim') : span(lastRun.state, tones[lastRun.state]);

/** A run of `job` that fits no node, or its latest result if that is a failure. Only a success clears a failure. */
export function troubledRun({ metadata }: Job, world: World): Run | undefined {
  const runs = world.runsOfJob(metadata.name);
  const unplaced = runs.find((run) => isActive(run) && run.status.reason === 'UNPLACED');
  const ended = runs.find((run) => !isActive(run) && run.status.state !== 'cancelled');
  return unplaced ?? (ended?.status.state === 'succeeded' ? undefined : ended);
}
