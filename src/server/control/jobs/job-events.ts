// Event rules for jobs and runs (see event-rules.ts). All events refer to the job, and name neither run nor
// tick, so a job that runs every second gives a few counted events and does not evict the others.

import { missedWords } from '../../../model/jobs/jobs.ts';
import type { Event, Job, Run } from '../../../model/objects.ts';

type EventSpec = Event['spec'];

const event = (
  { name, uid }: { readonly name: string; readonly uid: string },
  type: EventSpec['type'],
  reason: string,
  message: string,
): EventSpec => ({
  regarding: { kind: 'Job', name, uid },
  source: 'scheduler',
  type,
  reason,
  message,
});

export function eventsOfJob(before: Job | undefined, after: Job | undefined): readonly EventSpec[] {
  if (after === undefined)
    return before === undefined ? [] : [event(before.metadata, 'Normal', 'Deleted', 'it was deleted')];
  if (before === undefined) return [event(after.metadata, 'Normal', 'Created', 'it was created')];
  const added = after.status.missedCount - before.status.missedCount;
  return (added > 0 ? after.status.missed.slice(-added) : []).map(({ reason }) =>
    event(after.metadata, 'Warning', 'TickMissed', `a tick was missed: ${missedWords[reason]}`),
  );
}

export function eventsOfRun(before: Run | undefined, after: Run | undefined): readonly EventSpec[] {
  if (after === undefined) return [];
  const { state, reason, message = '' } = after.status;
  if (state === before?.status.state && reason === before.status.reason) return [];
  const job = { name: after.spec.job, uid: after.spec.jobUid };
  if (state === 'succeeded') return [event(job, 'Normal', 'RunSucceeded', 'a run succeeded')];
  if (state === 'cancelled') return [event(job, 'Normal', 'RunCancelled', 'a run was cancelled')];
  if (state === 'failed') return [event(job, 'Warning', 'RunFailed', `a run failed: ${message}`)];
  if (state === 'unknown')
    return [event(job, 'Warning', 'RunUnknown', `the result of a run is unknown: ${message}`)];
  if (reason === 'BACK_OFF') return [event(job, 'Warning', 'RunRetried', message)];
  return reason === 'UNPLACED'
    ? [event(job, 'Warning', 'RunUnplaced', `a run fits no node: ${message}`)]
    : [];
}
