// The states of jobs and runs.

import { isActive } from '../../model/jobs/jobs.ts';
import type { Job, Run } from '../../model/objects.ts';
import { shownRunState } from '../explain/job-text.ts';
import type { Span } from './cells.ts';
import { stateSpan } from './states.ts';
import type { World } from './world.ts';

export const runSpan = (run: Run): Span => stateSpan(shownRunState(run));

/** The state of its newest run, unless the job is stopped. */
export const jobSpan = ({ status: { lastRun, stopped } }: Job): Span =>
  stateSpan(
    stopped !== undefined && lastRun?.state !== 'running' ? 'stopped' : (lastRun?.state ?? 'never ran'),
  );

/** A run of `job` that fits no node, or its latest result if that is a failure. Only a success clears a failure. */
export function troubledRun({ metadata }: Job, world: World): Run | undefined {
  const runs = world.runsOfJob(metadata.name);
  const unplaced = runs.find((run) => isActive(run) && run.status.reason === 'UNPLACED');
  const ended = runs.find((run) => !isActive(run) && run.status.state !== 'cancelled');
  return unplaced ?? (ended?.status.state === 'succeeded' ? undefined : ended);
}
