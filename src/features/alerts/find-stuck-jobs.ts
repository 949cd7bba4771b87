// Finds jobs that make no progress: a run hangs or cannot start, or the job has stayed stopped while its app runs.
//
// A job is stuck if a run outlasts three ticks or fits no node, three in a row were replaced, or it is still stopped while a part of
// its app runs.

import { blockagesOf } from '../../model/jobs/blocked.ts';
import { asService, isActive, serviceNameOf } from '../../model/jobs/jobs.ts';
import { isLeftStopped, runsByItself, stoppedJobText } from '../../model/jobs/stopped.ts';
import type { Job, Run } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { boundNode } from '../../model/services/binding.ts';
import { type Facts, isFiring, type Problem, withoutOutput } from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';

const alert = 'job-stuck';

export function* findStuckJobs(facts: Facts): Generator<Problem> {
  const { view } = facts;
  for (const job of view.table('job').values()) {
    const { name } = job.metadata;
    const isBlocked = blockagesOf(job, view.assignmentsOfService(serviceNameOf(name))).length > 0;
    if (isOfPreview(job) || isBlocked) continue;
    const isStopped = runsByItself(job) && isLeftStopped(job, view.services.values());
    const summary = isStopped
      ? `Job ${name} gets no runs, because ${stoppedJobText(job, view.services.values())}.`
      : stuckText(facts, job);
    if (summary === undefined) continue;
    const node = boundNode(asService(job), 0);
    const hasExpired = view.runsOf(name).findLast((one) => !isActive(one))?.status.reason === 'TOO_LATE';
    yield {
      kind: 'problem',
      alert,
      subject: name,
      object: `job/${name}`,
      causes: [`node-down/${node}`, ...(hasExpired ? [`run-failed/${name}`] : [])],
      needsMachine: view.runsOf(name).some(({ status }) => status.reason === 'UNPLACED'),
      node,
      severity: 'warning',
      summary,
      // A user may start one service after the other.
      forMs: isStopped ? builtInDelayMs.planned : builtInDelayMs.job,
    };
  }
}

function stuckText(facts: Facts, job: Job): string | undefined {
  const { name } = job.metadata;
  const runs = facts.view.runsOf(name);
  const run = runs.find(isActive);
  // A dependency that exists is starting, was stopped on purpose, or has its own alert.
  const hasDependencies = (job.spec.dependsOn ?? []).every((one) => facts.view.services.get(one));
  if (run?.status.reason === 'DEPENDENCY' && hasDependencies) return undefined;
  if (run !== undefined) {
    const { metadata, status } = run;
    const hasSkipped = skippedDuring(job, run) >= alertLimits.skippedTicks;
    const isWaiting =
      status.state === 'pending' && (status.reason === 'UNPLACED' || status.reason === 'DEPENDENCY');
    if (
      isWaiting &&
      (hasSkipped || isFiring(facts.view, { alert, subject: name }) || !mayGetCapacity(facts, run))
    )
      return `Run ${metadata.name} of job ${name} cannot start: ${withoutOutput(status.message ?? '')}`;
    if (hasSkipped)
      return `Job ${name} skips its ticks, because run ${metadata.name} has not ended. If it hangs, run \`orion cancel ${metadata.name}\`, and set \`timeoutSeconds\`.`;
  }
  const ended = runs.filter((one) => !isActive(one)).slice(-alertLimits.skippedTicks);
  if (ended.length === alertLimits.skippedTicks && ended.every(wasReplaced))
    return `The runs of job ${name} do not finish before the next tick replaces them.`;
  return isStillSlow(facts, job, ended.at(-1))
    ? `Job ${name} skips ticks, because its runs take longer than its schedule allows.`
    : undefined;
}

const skippedDuring = ({ status }: Job, run: Run): number =>
  status.missed.filter(
    ({ tick, reason }) =>
      (reason === 'Overlap' || reason === 'TooManyRuns') &&
      tick > run.metadata.createdAt &&
      (isActive(run) || tick < run.metadata.updatedAt),
  ).length;

const wasReplaced = ({ spec, status }: Run): boolean =>
  status.state === 'cancelled' && spec.tick !== undefined && spec.cancelledBy?.startsWith('run ') === true;

/** It may be waiting for other runs to end. */
const mayGetCapacity = ({ view, nowMs }: Facts, { metadata }: Run): boolean =>
  nowMs - Date.parse(metadata.createdAt) < builtInDelayMs.planned &&
  [...view.table('job').values()].some((job) =>
    view.runsOf(job.metadata.name).some(({ status }) => status.state === 'running'),
  );

/** Otherwise a job whose runs all outlast their ticks would fire and resolve with each run. */
function isStillSlow({ view, nowMs }: Facts, job: Job, last: Run | undefined): boolean {
  const { active, nextTick = '' } = job.status;
  return (
    last?.status.state === 'succeeded' &&
    isFiring(view, { alert, subject: job.metadata.name }) &&
    skippedDuring(job, last) >= alertLimits.skippedTicks &&
    (active > 0 || Date.parse(nextTick) - nowMs < alertLimits.hoverMs)
  );
}
