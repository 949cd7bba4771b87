// Attempts of runs. Each is an assignment while it may run, and an entry in its run's history for as long as
// the run is kept.
// T1. A task gets another attempt only if it has none, or if `retries` permits one. The agent starts each at
//     most once.
// T2. An assignment is deleted in the entry that records its end: it reserves capacity until then.
// T3. An attempt on a node that is down is `unknown`. If the node returns, the attempt continues if it still
//     runs and has no successor. Otherwise its agent is asked to stop it, and reports how it ended.
// T4. An attempt that its agent returned without starting it, at a drain or shutdown, does not count.
// T5. Nor does one that its node could not start, within bounds (failed-start.ts). It stays in the history.
// T6. An attempt gets the job's current spec. So it fails without an assignment if a developer altered the run, and the job is privileged by now.
// T7. An attempt that the stop of its app ends is cancelled. Only a run with `retries` may be repeated, so any other ends with it.

import { jobLimits } from '../../../lib/limits.ts';
import type { AssignmentReport, ApplyResult } from '../../../model/command.ts';
import { commitVariables } from '../../../model/commit.ts';
import { blockingHold } from '../../../model/holds/admission.ts';
import { scopeOfUser } from '../../../model/holds/scope.ts';
import { blockagesOf } from '../../../model/jobs/blocked.ts';
import type { Attempt } from '../../../model/jobs/job-schema.ts';
import {
  asService,
  blockingAttempt,
  blockingRun,
  isActive,
  isActiveState,
  isolationOf,
  lastAttempts,
  needsAttempt,
  nextAttemptNumber,
  serviceSpecOf,
  startDeadlineMs,
} from '../../../model/jobs/jobs.ts';
import { awaitsStart } from '../../../model/jobs/stopped.ts';
import type { Assignment, Job, Run, Workload } from '../../../model/objects.ts';
import { hasAppLeft } from '../../../model/scheduling/app.ts';
import { misfit, freeCapacityOf } from '../../../model/scheduling/fit.ts';
import { assignGpus } from '../../../model/scheduling/gpus.ts';
import { isBoundElsewhere } from '../../../model/services/binding.ts';
import { lastLinesHeading } from '../../../model/services/replica.ts';
import { conflictingAttempt } from '../../../model/volumes/writers.ts';
import type { Overlay } from '../overlay.ts';
import { Privileges } from '../privileged.ts';
import { withRunStatus } from '../run-status.ts';
import { timestamp } from '../timestamp.ts';
import { obstacleFromOthers } from './assignment.ts';
import { knownDataFor } from './binding.ts';
import { builtVariants } from './built-images.ts';
import { recordEvent } from './event.ts';
import { isUncounted } from './failed-start.ts';
import { withImageOfApp } from './job-image.ts';
import { putRun, stopping } from './job-run.ts';
import { collectOutput } from './pipeline.ts';
import { mountRulesFor } from './privileges.ts';
import { keepForAttempt } from './rollout-keep.ts';
import { findPushed, storedImageFor } from './stored-images.ts';
import { workloadNow } from './uses.ts';
import { type CommandOf, stale } from './validate.ts';

type Progress = Omit<Attempt, 'assignment' | 'task' | 'number' | 'node'>;

const messageCharsMax = 400;

export function placeAttempt(overlay: Overlay, command: CommandOf<'run.place'>): ApplyResult {
  const { service, serviceUid, revision, index } = command;
  const run = overlay.get('run', command.run);
  const job = run && overlay.get('job', run.spec.job);
  const node = overlay.get('node', command.node);
  if (run?.metadata.uid !== serviceUid || job === undefined || node === undefined)
    return stale('the run or the node is gone');
  const last = lastAttempts(run)[index];
  if (!isActive(run) || !needsAttempt(run, last) || revision !== nextAttemptNumber(last)) {
    return stale(`run "${command.run}" needs no such attempt`); // T1
  }
  const name = `${command.run.slice(0, 40)}-${index}-${overlay.index.toString(36)}`;
  const attempt = { assignment: name, task: index, number: revision, node: command.node };
  if (run.spec.byDeveloper === true && new Privileges(overlay).of(job) !== undefined) {
    const message =
      "the job has become privileged, and a developer chose this run's arguments, variables or input: run it again";
    const failed: Attempt = { ...attempt, state: 'failed', reason: 'NEEDS_ADMIN', message };
    changeRun(overlay, run, { history: [...run.status.history, failed] }); // T6
    return { kind: 'done' };
  }
  const others = { runs: overlay.runsOf(run.spec.job), attempts: overlay.assignmentsOfService(service) };
  if (blockingRun(job, run.spec.number, others) !== undefined) return stale('another run has to end first');
  if (blockingAttempt(job, { run, task: index }, others.attempts) !== undefined)
    return stale('an earlier attempt has to end first');
  if (conflictingAttempt(job, others.attempts, (name) => overlay.get('volume', name)) !== undefined)
    return stale('another run writes to its volume');
  const free = freeCapacityOf(node, overlay.assignmentsOfNode(command.node));
  const owner = asService(job);
  if (isBoundElsewhere(owner, command) || misfit(owner, node, free) !== undefined)
    return stale(`it does not fit node "${command.node}"`);
  const obstacle = obstacleFromOthers(overlay, owner, command.node);
  if (obstacle !== undefined) return stale(obstacle);
  if (awaitsStart(job, run, overlay)) return stale('its app is stopped');
  if (blockingHold('job', scopeOfUser(owner, overlay)) !== undefined)
    return stale('its app is being updated');
  overlay.put('assignment', {
    kind: 'Assignment',
    metadata: overlay.metadata({ name, labels: {} }),
    spec: withImageOfApp(overlay, job, {
      service,
      serviceUid,
      revision,
      index,
      node: command.node,
      desired: 'running',
      workload: workloadOf(overlay, job, run, revision),
      fence: overlay.nextFence(),
      ...knownDataFor(owner, command),
      ...storedImageFor(
        overlay,
        findPushed(overlay, job.spec.image)?.spec.variants ?? builtVariants(overlay, job),
        command.node,
      ),
      ...mountRulesFor(overlay, job),
      ...keepForAttempt(overlay, job, run, command.node),
      ...(isolationOf(job.spec) === 'stop' && { onIsolation: 'stop' }),
      ...assignGpus(free.gpus, job.spec),
    }),
    status: { state: 'pending', sequence: 0, ports: {}, restarts: 0 },
  });
  changeRun(overlay, run, { history: [...run.status.history, { ...attempt, state: 'pending' }] });
  return { kind: 'done' };
}

/**
 * Uses the job's current spec. The variables of a run are literal and cannot refer to settings or secrets.
 */
function workloadOf(overlay: Overlay, job: Job, run: Run, attempt: number): Workload {
  const { usedSecrets, ...workload } = workloadNow(overlay, serviceSpecOf(job.spec));
  const { env = {}, args = [], input, tick, tasks } = run.spec;
  const { timeoutSeconds } = job.spec;
  const deadlineMs = attempt === 1 ? startDeadlineMs(job, run) : undefined;
  const secretEnv = Object.entries(usedSecrets?.env ?? {}).filter(([name]) => !Object.hasOwn(env, name));
  return {
    ...workload,
    level: overlay.level,
    ...(usedSecrets !== undefined && { usedSecrets: { ...usedSecrets, env: Object.fromEntries(secretEnv) } }),
    args: [...workload.args, ...args],
    env: {
      ...workload.env,
      ...commitVariables(job.status.commit),
      ...env,
      ORION_JOB_NAME: job.metadata.name,
      ORION_RUN_NAME: run.metadata.name,
      ORION_ATTEMPT: String(attempt),
      ORION_TASKS: String(tasks),
      ...(tick !== undefined && { ORION_TICK: tick }),
    },
    run: {
      name: run.metadata.name,
      ...(input !== undefined && { input }),
      ...(timeoutSeconds !== undefined && { timeoutSeconds }),
      ...(deadlineMs !== undefined && { startBy: timestamp(deadlineMs) }),
    },
  };
}

/** `reported`: the assignment with `report` as its status. */
export function reportAttempt(overlay: Overlay, reported: Assignment, report: AssignmentReport): void {
  const isOver = report.state === 'exited' || report.state === 'failed';
  if (isOver) overlay.delete(reported); // T2
  else overlay.put('assignment', reported);
  const found = find(overlay, reported);
  if (found === undefined) return;
  const { run, attempt } = found;
  const { startedAt } = report;
  if (!isOver) {
    if (isActiveState(attempt.state) && attempt.startedAt === undefined && startedAt !== undefined)
      record(overlay, found, { state: 'running', startedAt });
  } else if (report.reason === 'STOPPED' && startedAt !== undefined && isInterrupted(found, reported)) {
    recordInterruption(overlay, found, report); // T7
  } else if (report.reason !== 'STOPPED' || startedAt !== undefined) {
    recordEnd(overlay, found, report, isUncounted(overlay, found, reported));
  } else if (attempt.state === 'pending') {
    changeRun(overlay, run, { history: run.status.history.filter((one) => one !== attempt) }); // T4
  } else {
    const message = `node ${attempt.node} returned without a record of its start`;
    record(overlay, found, { state: 'unknown', reason: 'EXIT_UNKNOWN', message });
  }
}

/** Only the stop of an app, gives an attempt this cause. */
const isInterrupted = ({ run, attempt }: Found, { spec }: Assignment): boolean =>
  spec.stopCause === 'unwanted' && isActiveState(attempt.state) && run.spec.cancelledBy === undefined;

function recordInterruption(overlay: Overlay, { run, attempt }: Found, report: AssignmentReport): void {
  const { startedAt, finishedAt } = report;
  const isRepeated = run.spec.retries > 0 && run.status.history.length < jobLimits.attemptsMax;
  const spec = isRepeated ? run.spec : { ...run.spec, cancelledBy: 'the stop of its app' };
  record(
    overlay,
    { run: { ...run, spec }, attempt },
    {
      state: 'cancelled',
      reason: 'STOPPED',
      message: 'its app was stopped',
      ...(isRepeated && { uncounted: true }),
      ...(startedAt !== undefined && { startedAt }),
      ...(finishedAt !== undefined && { finishedAt }),
    },
  );
}

function recordEnd(overlay: Overlay, found: Found, report: AssignmentReport, uncounted: boolean): void {
  const { attempt } = found;
  const { reason = 'CRASHED', exitCode, startedAt, finishedAt, output = '' } = report;
  const [sentence = '', ...lastLines] = (report.message ?? '').replace(lastLinesHeading, '\n').split('\n');
  const state = endState(found.run, reason);
  const last = lastAttempts(found.run);
  const hasOutput = output !== '' && state === 'succeeded' && last.includes(attempt);
  const { run, result } = hasOutput
    ? collectOutput(found.run, attempt.task, Buffer.from(output, 'base64'))
    : { run: found.run, result: {} };
  // The log of a failed task is more useful than that of the others, or than a late report of an earlier
  // attempt.
  const keepsLines =
    last.includes(attempt) && (state === 'failed' || !last.some((one) => one?.state === 'failed'));
  record(
    overlay,
    { attempt, run: keepsLines ? { ...run, status: { ...run.status, lastLines } } : run },
    {
      state,
      reason,
      message: Array.from(sentence).slice(0, messageCharsMax).join(''),
      ...(uncounted && { uncounted }), // T5
      ...(exitCode !== undefined && { exitCode }),
      ...(startedAt !== undefined && { startedAt }),
      ...(finishedAt !== undefined && state !== 'unknown' && { finishedAt }),
      ...result,
    },
  );
}

function endState({ spec }: Run, reason: string): Attempt['state'] {
  if (reason === 'COMPLETED') return 'succeeded';
  if (reason === 'EXIT_UNKNOWN') return 'unknown';
  return reason === 'STOPPED' && spec.cancelledBy !== undefined ? 'cancelled' : 'failed';
}

/** T3: the attempt's node is down. */
export function loseAttempt(overlay: Overlay, assignment: Assignment): void {
  const found = find(overlay, assignment);
  if (found === undefined) return overlay.delete(assignment);
  const { sequence } = assignment.status;
  const lost: Assignment = {
    ...assignment,
    status: { state: 'lost', reason: 'NODE_DOWN', sequence, ports: {}, restarts: 0 },
  };
  overlay.put('assignment', lost);
  record(overlay, found, {
    state: 'unknown',
    reason: 'NODE_DOWN',
    message: `node ${assignment.spec.node} went silent`,
  });
  const job = overlay.get('job', found.run.spec.job);
  if (job === undefined) return;
  const regarding = { kind: 'Job', name: job.metadata.name, uid: job.metadata.uid };
  for (const message of blockagesOf(job, [lost]))
    recordEvent(overlay, { regarding, type: 'Warning', reason: 'JobBlocked', message, source: 'scheduler' });
}

/**
 * T3: the attempt's node registers. A started attempt that is not running is also stopped, because an agent
 * that lost its files would repeat it.
 */
export function resumeAttempt(overlay: Overlay, assignment: Assignment, stillRuns: boolean): void {
  const isLost = assignment.status.state === 'lost';
  const found = find(overlay, assignment);
  if (!isLost && (stillRuns || found?.attempt.state === 'pending')) return;
  const awaited: Assignment = {
    ...assignment,
    status: { state: 'starting', sequence: 0, ports: {}, restarts: 0 },
  };
  const continues =
    stillRuns &&
    found !== undefined &&
    assignment.spec.desired === 'running' &&
    !hasAppLeft(overlay.get('job', found.run.spec.job), assignment.spec.node) &&
    lastAttempts(found.run).includes(found.attempt);
  overlay.put('assignment', continues ? awaited : stopping(awaited));
  if (continues) record(overlay, found, { state: 'running' });
}

interface Found {
  readonly run: Run;
  readonly attempt: Attempt;
}

/** Undefined if the run was removed. */
function find(overlay: Overlay, { metadata, spec }: Assignment): Found | undefined {
  const run = overlay.get('run', spec.workload.run?.name ?? '');
  const attempt = run?.status.history.find(({ assignment }) => assignment === metadata.name);
  return run && attempt && { run, attempt };
}

function record(overlay: Overlay, { run, attempt }: Found, progress: Progress): void {
  const { reason: _reason, message: _message, ...kept } = attempt;
  const { history } = run.status;
  changeRun(overlay, run, { history: history.with(history.indexOf(attempt), { ...kept, ...progress }) });
}

function changeRun(overlay: Overlay, run: Run, { history }: Pick<Run['status'], 'history'>): void {
  putRun(overlay, withRunStatus({ ...run, status: { ...run.status, history } }, overlay.time));
}
