// Runs of jobs: created, cancelled and removed. Their attempts are in job-attempt.ts.
// U1. Every change of a run goes through `putRun`, so the status of its job and the consequences of its end
//     are in the same entry.
// U2. A job keeps `keep` finished runs: the newest ones, and its last failure if it keeps at least two. A
//     further one stays while it blocks others, so that a user can cancel it, or while a follower needs
//     its output.

import { assert, present } from '../../../lib/assert.ts';
import { jobLimits, KiB } from '../../../lib/limits.ts';
import type { ApplyResult } from '../../../model/command.ts';
import {
  isActive,
  isFailure,
  jobDefaults,
  mayBeRunning,
  overlapOf,
  serviceNameOf,
} from '../../../model/jobs/jobs.ts';
import type { Assignment, Job, Run } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { withRunStatus } from '../run-status.ts';
import { recordEvent } from './event.ts';
import { awaitedRun, inheritedFields, upstreamOf } from './pipeline.ts';
import { settleMessage } from './run-message.ts';
import { type CommandOf, notFound, refused, stale, unmetPrecondition } from './validate.ts';

/** `tasks` and `retries` default to the job's `parallel` and `retries`. */
type RunRequest = Pick<
  Run['spec'],
  'startedBy' | 'tick' | 'env' | 'args' | 'input' | 'byDeveloper' | 'origin' | 'upstream'
> &
  Partial<Pick<Run['spec'], 'tasks' | 'retries'>>;

/** Returns the run, or a refusal with nothing written. The controllers start it when `overlap` permits. */
export function createRun(overlay: Overlay, jobName: string, request: RunRequest): ApplyResult {
  const job = overlay.get('job', jobName);
  if (job === undefined) return notFound('Job', jobName);
  if (job.status.active >= jobLimits.activeRunsMax)
    return refused('CONFLICT', ['too-many-runs', jobName, jobLimits.activeRunsMax]);
  const bytes = Buffer.byteLength(JSON.stringify(request));
  if (bytes > jobLimits.runBytesMax)
    return refused('TOO_LARGE', ['run-too-large', bytes, jobLimits.runBytesMax]);
  const { parallel = jobDefaults.parallel, retries = jobDefaults.retries } = job.spec;
  const number = job.status.runs + 1;
  const name = `${jobName}-${number}`;
  const run: Run = {
    kind: 'Run',
    metadata: overlay.metadata({ name, labels: job.metadata.labels }),
    spec: { job: jobName, jobUid: job.metadata.uid, number, tasks: parallel, retries, ...request },
    status: { state: 'pending', attempts: 0, history: [] },
  };
  const replaced = overlapOf(job.spec) === 'replace' ? overlay.runsOf(jobName).filter(isActive) : [];
  putRun(overlay, run);
  for (const one of replaced) cancel(overlay, one, `run ${name}`);
  return { kind: 'object', created: true, object: run };
}

export function runJob(overlay: Overlay, command: CommandOf<'job.run'>): ApplyResult {
  const { name, env, args, input } = command;
  const job = overlay.get('job', name);
  const unmet = job && unmetPrecondition(command, job);
  if (unmet !== undefined) return unmet;
  const isAltered =
    Object.keys(env ?? {}).length > 0 || (args ?? []).length > 0 || (input?.data ?? '') !== '';
  return createRun(overlay, name, {
    startedBy: { kind: 'user', name: overlay.actor },
    ...(isAltered && overlay.byDeveloper && { byDeveloper: true }),
    ...(env !== undefined && { env }),
    ...(args !== undefined && { args }),
    ...(input !== undefined && { input }),
  });
}

/** Also abandons attempts on nodes that are down: the user vouches that they block nothing. */
export function cancelRun(overlay: Overlay, command: CommandOf<'run.cancel'>): ApplyResult {
  const run = overlay.get('run', command.name);
  if (run === undefined) return notFound('Run', command.name);
  const unmet = unmetPrecondition(command, run);
  if (unmet !== undefined) return unmet;
  const { state } = run.status;
  const lost = assignmentsOf(overlay, run).filter(({ status }) => status.state === 'lost');
  const hasResult = state === 'succeeded' || state === 'failed';
  if (hasResult && lost.length === 0) return refused('CONFLICT', ['run-ended', command.name, state]);
  for (const one of lost) overlay.delete(one);
  return { kind: 'object', created: false, object: hasResult ? run : cancel(overlay, run, overlay.actor) };
}

/** The run stays active until its agents report that its processes are gone. */
function cancel(overlay: Overlay, run: Run, cancelledBy: string): Run {
  for (const one of assignmentsOf(overlay, run)) overlay.put('assignment', stopping(one));
  const cancelled = withRunStatus({ ...run, spec: { cancelledBy, ...run.spec } }, overlay.time);
  putRun(overlay, cancelled);
  return cancelled;
}

export function setRunWaiting(overlay: Overlay, command: CommandOf<'run.wait'>): ApplyResult {
  const { reason, message } = command;
  return changeStatus(overlay, command, { reason, message });
}

export function expireRun(overlay: Overlay, command: CommandOf<'run.expire'>): ApplyResult {
  const obstacle = overlay.get('run', command.run)?.status.message;
  const message = `it did not start within startWithinSeconds${obstacle === undefined ? '' : `: ${obstacle}`}`;
  return changeStatus(overlay, command, {
    state: 'failed',
    reason: 'TOO_LATE',
    message,
    finishedAt: overlay.time,
  });
}

function changeStatus(
  overlay: Overlay,
  command: CommandOf<'run.wait' | 'run.expire'>,
  change: Partial<Run['status']>,
): ApplyResult {
  const run = overlay.get('run', command.run);
  if (run?.metadata.resourceVersion !== command.resourceVersion)
    return stale(`run "${command.run}" has changed`);
  putRun(overlay, { ...run, status: { ...run.status, ...change } });
  return { kind: 'done' };
}

/** Every change of a run goes through here, so that its job follows in the same entry (U1). */
export function putRun(overlay: Overlay, run: Run): void {
  const { name, createdAt } = run.metadata;
  const { state } = run.status;
  const before = overlay.get('run', name);
  overlay.put('run', run);
  if (before?.status.state === state) return;
  const job = present(overlay.get('job', run.spec.job), 'a run is deleted with its job');
  const active = job.status.active + Number(isActive(run)) - Number(before !== undefined && isActive(before));
  const newest = run.spec.number >= job.status.runs && {
    runs: run.spec.number,
    lastRun: { name, state, createdAt },
  };
  const success = state === 'succeeded' && { lastSuccess: overlay.time };
  overlay.put('job', { ...job, status: { ...job.status, active, ...newest, ...success } });
  if (isActive(run)) return;
  pruneRuns(overlay, job);
  onRunEnded(overlay, run);
}

/** Called again if the node of an `unknown` run returns with its result. */
function onRunEnded(overlay: Overlay, run: Run): void {
  settleMessage(overlay, run);
  if (run.status.state === 'succeeded') startFollowers(overlay, run);
}

/** Starts the jobs whose `after` list is now satisfied. */
function startFollowers(overlay: Overlay, run: Run): void {
  for (const job of overlay.jobs()) {
    const { after = [] } = job.spec;
    if (!after.includes(run.spec.job)) continue;
    const { succeeded: _succeeded, ...status } = job.status;
    const upstream = upstreamOf(overlay, job, run);
    const succeeded = [...upstream.keys()];
    const isDue = succeeded.length === after.length;
    overlay.put('job', { ...job, status: isDue ? status : { ...status, succeeded } });
    if (!isDue) continue;
    const { name, uid } = job.metadata;
    const result = createFollowerRun(overlay, name, {
      startedBy: { kind: 'after', name: run.metadata.name },
      ...inheritedFields(job, run, upstream),
    });
    if (result.kind !== 'refused') continue;
    const regarding = { kind: 'Job', name, uid };
    recordEvent(overlay, {
      regarding,
      type: 'Warning',
      reason: 'RunRefused',
      // Only the limit of active runs refuses a follower. An event is a row, so it must not quote the refusal.
      message: `The job "${name}" has ${jobLimits.activeRunsMax} active runs: wait for them, or cancel some.`,
      source: 'scheduler',
    });
  }
}

/** No caller would see the refusal of an input, so the run is created without it and fails. */
function createFollowerRun(overlay: Overlay, job: string, request: RunRequest): ApplyResult {
  const result = createRun(overlay, job, request);
  if (result.kind !== 'refused' || result.code !== 'TOO_LARGE') return result;
  const { input: _input, ...rest } = request;
  const created = createRun(overlay, job, rest);
  assert(created.kind === 'object' && created.object.kind === 'Run', 'only the input was too large');
  const message = `the outputs of the jobs in \`after\` exceed ${jobLimits.runBytesMax / KiB} KiB as JSON: pass paths or URLs instead`;
  const failure = { state: 'failed', reason: 'INPUT_TOO_LARGE', message, finishedAt: overlay.time } as const;
  putRun(overlay, { ...created.object, status: { ...created.object.status, ...failure } });
  return created;
}

/** U2. A run that ends in this entry stays, so that watchers see its result. */
export function pruneRuns(overlay: Overlay, { metadata, spec }: Job): void {
  const { keep = jobDefaults.keep } = spec;
  const finished = overlay.runsOf(metadata.name).filter((run) => !isActive(run));
  const failure = keep > 1 ? finished.findLast(({ status }) => isFailure(status.state)) : undefined;
  const removable = finished.filter((run) => run !== failure && !overlay.writes('run', run.metadata.name));
  for (const run of removable.slice(0, Math.max(0, finished.length - keep))) {
    const isBlocking = overlapOf(spec) !== 'allow' && assignmentsOf(overlay, run).some(mayBeRunning);
    const isLeased = assignmentsOf(overlay, run).some((one) =>
      overlay.get('node', one.spec.node)?.status.leases?.some(({ replica }) => replica === one.metadata.name),
    );
    if (!isBlocking && !isLeased && run !== awaitedRun(overlay, metadata.name)) removeRun(overlay, run);
  }
}

/** An active run is removed only with its job. */
export function removeRun(overlay: Overlay, run: Run): void {
  for (const one of assignmentsOf(overlay, run)) {
    if (one.status.state === 'lost') overlay.delete(one);
    else overlay.put('assignment', stopping(one));
  }
  overlay.delete(run);
  if (isActive(run)) onRunEnded(overlay, { ...run, status: { ...run.status, state: 'cancelled' } });
}

export const stopping = (one: Assignment): Assignment => ({
  ...one,
  spec: { ...one.spec, desired: 'stopped' },
});

const assignmentsOf = (overlay: Overlay, { metadata, spec }: Run): readonly Assignment[] =>
  overlay.assignmentsOfService(serviceNameOf(spec.job)).filter((one) => one.spec.serviceUid === metadata.uid);
