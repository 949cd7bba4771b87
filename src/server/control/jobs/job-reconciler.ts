// Returns the commands that fire a job's ticks (ticks.ts) and place the attempts of its runs, oldest first.
// Owns: the start of each failed attempt's backoff, within one term.
// B1. The backoff uses the monotonic clock, from when this leader first saw the failure, so no wall clock can
//     stall a retry.
// B2. A retry prefers nodes on which its task has not failed because of the node.
// B3. A run that cannot start reports why, once.
// B4. Only placement waits for a scheduling plugin; ticks never do.

import { backoffMs } from '../../../lib/backoff.ts';
import { jobLimits, limits } from '../../../lib/limits.ts';
import { blockagesOf } from '../../../model/jobs/blocked.ts';
import type { Attempt } from '../../../model/jobs/job-schema.ts';
import {
  asService,
  blockingAttempt,
  blockingRun,
  isActive,
  lastAttempts,
  needsAttempt,
  nextAttemptNumber,
  startDeadlineMs,
  uncountedAttempts,
} from '../../../model/jobs/jobs.ts';
import { awaitsStart, stoppedJobText } from '../../../model/jobs/stopped.ts';
import type { Assignment, Job, Run, Service } from '../../../model/objects.ts';
import { nodesUsable } from '../../../model/scheduling/avoidance.ts';
import { bindingOf } from '../../../model/services/binding.ts';
import { isReasonOfNode } from '../../../model/services/replica.ts';
import { conflictingAttempt } from '../../../model/volumes/writers.ts';
import { rowsOf } from '../../state/rows.ts';
import type { View } from '../../state/view.ts';
import type { ControlCommand } from '../plan.ts';
import type { PluginScores } from '../scheduler/plugin-scores.ts';
import type { Placement, SchedulingPass } from '../scheduler/scheduler.ts';
import { awaited } from '../services/dependencies.ts';
import type { ServicePlan } from '../services/service-reconciler.ts';
import { planTicks } from './ticks.ts';

export class JobReconciler {
  readonly #view: View;
  readonly #scores: PluginScores | undefined;
  /** When this leader first saw each failure, by job and then by assignment (B1). */
  readonly #failedSinceMs = new Map<string, ReadonlyMap<string, number>>();
  /**
   * The wall-clock period in which nothing is due for a version of a job: evaluating cron expressions on
   * every pass is too slow.
   */
  readonly #idle = new WeakMap<Job, { readonly fromMs: number; readonly nextMs: number }>();

  constructor(view: View, scores?: PluginScores) {
    this.#view = view;
    this.#scores = scores;
  }

  /** `nowMs`: monotonic. */
  reconcile(name: string, pass: SchedulingPass, nowMs: number): ServicePlan {
    const job = this.#view.table('job').get(name);
    const runs = this.#view.runsOf(name).filter(isActive);
    const backOffLeftMs = this.#backOffs(name, runs, nowMs);
    if (job === undefined) return { commands: [], unplaced: false };
    const service = asService(job);
    const attempts = this.#view.assignmentsOfService(service.metadata.name);
    const [blockage] = blockagesOf(job, attempts);
    const { command: tick, nextMs = Infinity } = this.#planTicks(job, pass.wallMs);
    const commands: ControlCommand[] = [];
    let requeueAtMs = nextMs;
    let unplaced = false;
    for (const run of runs) {
      const deadlineMs = (run.status.attempts === 0 ? startDeadlineMs(job, run) : undefined) ?? Infinity;
      if (pass.wallMs > deadlineMs) {
        commands.push({ kind: 'run.expire', ...versionOf(run) });
        continue;
      }
      requeueAtMs = Math.min(requeueAtMs, deadlineMs);
      if (awaitsStart(job, run, rowsOf(this.#view))) {
        commands.push(...waiting(run, 'DEPENDENCY', stoppedJobText(job, this.#view.services.values())));
        continue;
      }
      if (blockingRun(job, run.spec.number, { runs, attempts }) !== undefined) {
        commands.push(...waiting(run, 'OVERLAP', blockage ?? 'it waits for an earlier run to end'));
        continue;
      }
      const due: Task[] = [];
      let blocker: Assignment | undefined;
      for (const [index, last] of lastAttempts(run).entries()) {
        if (!needsAttempt(run, last)) continue;
        const leftMs = last === undefined ? 0 : backOffLeftMs(run, last);
        const earlier = last && blockingAttempt(job, { run, task: index }, attempts);
        if (earlier !== undefined) blocker = earlier;
        else if (leftMs > 0) requeueAtMs = Math.min(requeueAtMs, pass.wallMs + leftMs);
        else due.push({ index, revision: nextAttemptNumber(last) });
      }
      if (due.length === 0) {
        const message = blocker && `its retry waits for the attempt on ${blocker.spec.node} to end`;
        if (message !== undefined) commands.push(...waiting(run, 'OVERLAP', blockage ?? message));
        continue;
      }
      if (
        conflictingAttempt(job, attempts, (volume) => this.#view.table('volume').get(volume)) !== undefined
      ) {
        commands.push(...waiting(run, 'OVERLAP', 'it waits for the end of a run that writes to its volume'));
        continue;
      }
      const earlier = awaited(service, this.#view);
      const wait = earlier ?? pass.waitForHome(service);
      if (wait !== earlier) requeueAtMs = pass.wallMs;
      if (wait === 'searching') continue;
      if (wait !== undefined) {
        const message = [`it waits for ${wait.subject}`, wait.failure ?? []].flat().join(': ');
        commands.push(...waiting(run, 'DEPENDENCY', message));
        unplaced = true;
        continue;
      }
      if (this.#scores?.prepare(service) === false) {
        requeueAtMs = pass.wallMs; // B4
        continue;
      }
      const plan = placeTasks(service, run, due, pass);
      commands.push(...plan.commands);
      unplaced ||= plan.unplaced;
    }
    // The tick goes last, so that a run that expires now does not count as an overlap.
    if (tick !== undefined) commands.push(tick);
    return { commands, unplaced, requeueAtMs: requeueAtMs === Infinity ? undefined : requeueAtMs };
  }

  #planTicks(job: Job, wallMs: number): ReturnType<typeof planTicks> {
    const idle = this.#idle.get(job);
    if (idle !== undefined && idle.fromMs <= wallMs && wallMs < idle.nextMs) return idle;
    const plan = planTicks(job, wallMs);
    if (plan.nextMs !== undefined) this.#idle.set(job, { fromMs: wallMs, nextMs: plan.nextMs });
    return plan;
  }

  /** B1. Returns the remaining backoff of an attempt, in milliseconds. */
  #backOffs(job: string, runs: readonly Run[], nowMs: number): (run: Run, attempt: Attempt) => number {
    const known = this.#failedSinceMs.get(job);
    const failed = runs.flatMap((run) =>
      lastAttempts(run).flatMap((last) => (last !== undefined && needsAttempt(run, last) ? [last] : [])),
    );
    const since = new Map(failed.map(({ assignment }) => [assignment, known?.get(assignment) ?? nowMs]));
    if (since.size === 0) this.#failedSinceMs.delete(job);
    else this.#failedSinceMs.set(job, since);
    return (run, { assignment, task, number, uncounted }) => {
      const failures = uncounted === true ? uncountedAttempts(run, task).length : number;
      return (since.get(assignment) ?? nowMs) + backoffMs(failures - 1, 1, jobLimits.retryBackoff) - nowMs;
    };
  }
}

interface Task {
  readonly index: number;
  /** The number of its next attempt. */
  readonly revision: number;
}

function placeTasks(service: Service, run: Run, tasks: readonly Task[], pass: SchedulingPass): ServicePlan {
  const { name, uid } = run.metadata;
  const commands: ControlCommand[] = [];
  let first: Extract<Placement, { kind: 'unplaced' }> | undefined;
  for (const task of tasks) {
    const placement = place(service, run, task.index, pass);
    if (placement.kind === 'unplaced') {
      first ??= placement;
      if (service.status.bindings === undefined) break; // Only bound tasks differ in where they fit.
      continue;
    }
    commands.push({
      kind: 'run.place',
      run: name,
      service: service.metadata.name,
      serviceUid: uid,
      ...task,
      node: placement.node,
    });
  }
  if (first === undefined) return { commands, unplaced: false };
  const shouldReport = commands.length === 0 && !first.isProvisional;
  return { commands: shouldReport ? waiting(run, 'UNPLACED', first.explanation) : commands, unplaced: true };
}

/** Places a task, preferably on a node that has not made it fail (B2). */
function place(job: Service, { metadata, spec, status }: Run, task: number, pass: SchedulingPass): Placement {
  if (bindingOf(job, task) !== undefined) return pass.place(job, task);
  const turn = spec.number - 1 + task; // `roundRobin` continues from run to run.
  // Hide the bindings, or the scheduler would use the binding of the task with that number.
  const service =
    job.status.bindings === undefined ? job : { ...job, status: { ...job.status, bindings: [] } };
  const avoided = status.history
    .filter((one) => one.task === task && isReasonOfNode(one.reason))
    .map(({ node }) => node)
    .map((node) => ({ node, untilMs: pass.wallMs + limits.nodeAvoidMs, failure: '' }));
  if (avoided.length === 0) return pass.place(service, turn);
  const conditions = [{ ...nodesUsable(service, avoided), lastTransitionTime: metadata.updatedAt }];
  const elsewhere = pass.place({ ...service, status: { ...service.status, conditions } }, turn);
  return elsewhere.kind === 'placed' ? elsewhere : pass.place(service, turn);
}

/** Reports why a run cannot start, unless its status says so already (B3). */
const waiting = (run: Run, reason: string, message: string): readonly ControlCommand[] =>
  run.status.state !== 'pending' || run.status.message === message
    ? []
    : [{ kind: 'run.wait', ...versionOf(run), reason, message }];

const versionOf = ({ metadata }: Run): { readonly run: string; readonly resourceVersion: string } => ({
  run: metadata.name,
  resourceVersion: metadata.resourceVersion,
});
