// Finds jobs whose last run has failed, or whose last success is too old.

import type { Rule } from '../../model/alerts/rule-schema.ts';
import { asService } from '../../model/jobs/jobs.ts';
import { isLeftStopped } from '../../model/jobs/stopped.ts';
import type { Job, Run } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { boundNode } from '../../model/services/binding.ts';
import { secondsSince, secondsText } from '../../model/volumes/ages.ts';
import type { View } from '../../server/state/view.ts';
import { type Facts, type Problem, withoutOutput } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

export function findFailedRuns({ view }: Facts): readonly Problem[] {
  return [...view.table('job').values()].flatMap((job): Problem | [] => {
    const { name } = job.metadata;
    const run = view.runsOf(name).findLast((one) => hasResult(one) && !lackedNode(view, job, one));
    if (run === undefined || run.status.state === 'succeeded' || isOfPreview(job)) return [];
    const { message, exitCode } = run.status;
    const summary = `Run ${run.metadata.name} of job ${name} failed: ${withoutOutput(message ?? `exit code ${exitCode}`)}`;
    // A machine that lost power has had its message, and the next run may follow soon.
    const forMs = run.status.state === 'unknown' ? builtInDelayMs.planned : 0;
    return { kind: 'problem', alert: 'run-failed', subject: name, severity: 'warning', summary, forMs };
  });
}

/** A run that is lost with its node has none yet. The incident of the node lists its job. */
const hasResult = ({ status: { state, reason } }: Run): boolean =>
  state === 'succeeded' || state === 'failed' || (state === 'unknown' && reason === 'EXIT_UNKNOWN');

/** It never started, because the node with its data was down. */
function lackedNode(view: View, job: Job, { metadata, status }: Run): boolean {
  if (status.reason !== 'TOO_LATE') return false;
  const { state, returnedAt = '' } = view.nodes.get(boundNode(asService(job), 0) ?? '')?.status ?? {};
  return state === 'down' || returnedAt > metadata.createdAt;
}

/** The summary, if `job` is overdue. */
export function overdueText(
  { view, nowMs }: Facts,
  job: Job,
  { noSuccessSeconds = 0 }: Rule,
): string | undefined {
  const { name, createdAt } = job.metadata;
  // A job that has stayed stopped while its app runs is overdue like any other.
  if (job.status.stopped !== undefined && !isLeftStopped(job, view.services.values())) return undefined;
  // Before 0.3.0, only the run recorded a success.
  const last =
    job.status.lastSuccess ??
    view.runsOf(name).findLast(({ status }) => status.state === 'succeeded')?.metadata.updatedAt;
  const seconds = secondsSince(last ?? createdAt, nowMs);
  return seconds > noSuccessSeconds
    ? `Job ${name} has not succeeded for ${secondsText(seconds)}.`
    : undefined;
}
