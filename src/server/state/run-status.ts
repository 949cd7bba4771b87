// The status of a run, derived from its attempts.

import type { Attempt } from '../../model/jobs/job-schema.ts';
import { isActiveState, lastAttempts, needsAttempt } from '../../model/jobs/jobs.ts';
import type { Run } from '../../model/objects.ts';

type Status = Run['status'];
type Result = Pick<Status, 'state' | 'exitCode' | 'reason' | 'message'>;

/** `time`: the entry's time. */
export function withRunStatus(run: Run, time: string): Run {
  const { history, lastLines, output } = run.status;
  const result = resultOf(run);
  const [startedAt] = history.flatMap((one) => one.startedAt ?? []).sort();
  const status: Status = {
    ...result,
    attempts: Math.max(0, ...history.map(({ number, uncounted }) => (uncounted === true ? 0 : number))),
    history,
    ...(startedAt !== undefined && { startedAt }),
    ...(lastLines !== undefined && { lastLines }),
    ...(output !== undefined && { output }),
  };
  if (isActiveState(result.state) || result.state === 'unknown') return { ...run, status };
  const finishedAt = history
    .flatMap((one) => one.finishedAt ?? [])
    .sort()
    .at(-1);
  const duration = startedAt !== undefined &&
    finishedAt !== undefined && {
      durationSeconds: Math.max(0, Date.parse(finishedAt) - Date.parse(startedAt)) / 1_000,
    };
  return {
    ...run,
    status: { ...status, finishedAt: finishedAt ?? run.status.finishedAt ?? time, ...duration },
  };
}

function resultOf(run: Run): Result {
  const last = lastAttempts(run);
  const first = (state: Attempt['state']): Attempt | undefined => last.find((one) => one?.state === state);
  if (first('running') !== undefined) return { state: 'running' };
  if (first('pending') !== undefined) return { state: 'pending' };
  if (last.every((one) => one?.state === 'succeeded')) return { state: 'succeeded', exitCode: 0 };
  const { cancelledBy } = run.spec;
  if (cancelledBy !== undefined)
    return { state: 'cancelled', reason: 'CANCELLED', message: `cancelled by ${cancelledBy}` };
  const retried = last.find((one) => one !== undefined && needsAttempt(run, one));
  if (retried !== undefined) {
    const message = `${repetitionText(retried)}: ${retried.message ?? retried.state}`;
    return { state: 'pending', reason: 'BACK_OFF', message };
  }
  const decisive = first('failed') ?? first('unknown');
  if (decisive === undefined || last.includes(undefined)) return { state: 'pending' };
  const { state, exitCode, reason, message } = decisive;
  return {
    state,
    ...(exitCode !== undefined && { exitCode }),
    ...(reason !== undefined && { reason }),
    ...(message !== undefined && { message }),
  };
}

function repetitionText({ uncounted, state, node, number }: Attempt): string {
  if (uncounted !== true) return `a retry follows attempt ${number}`;
  return state === 'cancelled'
    ? `attempt ${number} is repeated`
    : `${node} could not start it, so it is placed again`;
}
