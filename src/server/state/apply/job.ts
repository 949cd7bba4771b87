// Job commands: apply from a manifest, delete, and schedule ticks.
// J1. A job belongs to the owner that applied it first. Its settings, secrets and `after` jobs exist, and
//     `after` has no cycle.
// J2. A tick is settled in the entry that creates its run or reports it as missed. A duplicate command, from
//     any leader, was planned against other settled periods and is refused.
// J3. Changing a job does not affect its existing attempts; later ones run the new spec.
// J4. The first tick of a blocked job (src/model/jobs/blocked.ts) creates a run that waits, so that the job catches up.

import { present } from '../../../lib/assert.ts';
import type { Issue } from '../../../lib/errors.ts';
import { jobLimits, limits } from '../../../lib/limits.ts';
import type { ApplyResult, ManifestJob, ObjectChange } from '../../../model/command.ts';
import type { Commit } from '../../../model/commit.ts';
import { blocksJob } from '../../../model/jobs/blocked.ts';
import type { MissedTick } from '../../../model/jobs/job-schema.ts';
import {
  asService,
  blockingRun,
  overlapOf,
  serviceNameOf,
  serviceSpecOf,
  withoutFormerIsolation,
} from '../../../model/jobs/jobs.ts';
import type { Job } from '../../../model/objects.ts';
import { withoutStopMark } from '../../../model/services/stop-signal.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { statusInApp } from './app.ts';
import { leaveData } from './binding.ts';
import { commitAfter, withCommit } from './commit.ts';
import { neverStarting } from './dependencies.ts';
import { keepJobDefaults } from './former-defaults.ts';
import { hookIssues } from './hook-secrets.ts';
import { newImageOf } from './job-ran-image.ts';
import { createRun, pruneRuns, removeRun } from './job-run.ts';
import { stoppedWithApp } from './job-stop.ts';
import { prunedBy, rootOf } from './outcome.ts';
import { useIssues } from './uses.ts';
import { type CommandOf, notFound, refused, stale, unmetPrecondition } from './validate.ts';

/** J1. Undefined when the jobs of the request may be applied. */
export function refusedJobs(
  overlay: Overlay,
  { manifests, prune }: CommandOf<'manifest.apply'>,
): ApplyResult | undefined {
  const listed = manifests.flatMap(({ owner, jobs = [] }, number) =>
    jobs.map(({ name, spec }, at) => ({
      name,
      spec,
      owner,
      path: `${rootOf(manifests, number)}spec.jobs[${at}]`,
    })),
  );
  if (listed.length === 0) return undefined;
  const foreign = listed.flatMap(({ name, owner, path }) => {
    const holder = overlay.get('job', name)?.metadata.owner ?? owner;
    return holder === owner
      ? []
      : [{ path: `${path}.name`, message: `"${name}" belongs to "${holder}", not to "${owner}"` }];
  });
  if (foreign.length > 0) return refused('CONFLICT', ['other-owner', 'Job'], foreign);
  const gone = new Set(prune ? prunedBy(overlay, manifests) : []);
  const specs = new Map(
    overlay
      .jobs()
      .filter((job) => !gone.has(job))
      .map(({ metadata, spec }) => [metadata.name, spec]),
  );
  for (const { name, spec } of listed) specs.set(name, spec);
  const cyclic = neverStarting(specs.keys(), (name) => specs.get(name)?.after ?? []);
  const issuesOf = useIssues(overlay);
  const seen = new Set<string>();
  const issues: Issue[] = [];
  for (const { name, spec, path } of listed) {
    const add = (field: string, message: string): number =>
      issues.push({ path: field === '' ? path : `${path}.${field}`, message });
    if (seen.has(name)) add('name', `this request lists "${name}" twice`);
    seen.add(name);
    for (const issue of issuesOf(serviceSpecOf(spec))) add(issue.path, issue.message);
    for (const issue of hookIssues(overlay, specs, spec)) add(issue.path, issue.message);
    for (const [at, other] of (spec.after ?? []).entries()) {
      if (!specs.has(other))
        add(`after[${at}]`, `there is no job "${other}": apply it before, or with this one`);
      else if (cyclic.has(other))
        add(`after[${at}]`, `"${other}" leads to a cycle: jobs would start each other for ever`);
    }
  }
  if (issues.length === 0) return undefined;
  return refused('INVALID', ['job-unusable'], issues.slice(0, limits.issuesMax));
}

export function applyJob(
  overlay: Overlay,
  owner: string,
  { name, labels, spec: written }: ManifestJob,
  commit: Commit | undefined,
): ObjectChange {
  const spec = keepJobDefaults(overlay, name, written);
  const existing = overlay.get('job', name);
  if (existing === undefined) {
    const first: Job['status'] = {
      runs: 0,
      active: 0,
      missed: [],
      missedCount: 0,
      level: overlay.level,
      ...stoppedWithApp(overlay, owner),
    };
    const status = statusInApp(overlay, spec.app, withCommit(first, commit));
    overlay.put('job', { kind: 'Job', metadata: overlay.metadata({ name, labels, owner }), spec, status });
    return { kind: 'Job', name, action: 'created' };
  }
  if (same(existing.spec, spec) && same(existing.metadata.labels, labels))
    return { kind: 'Job', name, action: 'unchanged' };
  const isFromRelease = existing.status.level === undefined;
  const released = isFromRelease ? withoutFormerIsolation(withoutStopMark(spec)) : withoutStopMark(spec);
  if (same(existing.spec, released) && same(existing.metadata.labels, labels)) {
    overlay.put('job', { ...existing, spec }); // An earlier release has stored the same manifest without some of its defaults.
    return { kind: 'Job', name, action: 'unchanged' };
  }
  // Without `nextTick`, the leader restarts the schedule, and does not catch up on past ticks.
  const { nextTick: _nextTick, ...unscheduled } = existing.status;
  const keepsSchedule =
    same(existing.spec.schedule, spec.schedule) && existing.spec.timeZone === spec.timeZone;
  const status: Job['status'] = {
    ...(keepsSchedule ? existing.status : unscheduled),
    level: overlay.level,
    ...newImageOf(overlay, existing, spec),
  };
  const job = {
    ...existing,
    metadata: { ...existing.metadata, labels },
    spec,
    status: statusInApp(overlay, spec.app, withCommit(status, commitAfter(existing, spec, commit))),
  };
  overlay.put('job', job); // J3
  pruneRuns(overlay, job);
  return { kind: 'Job', name, action: 'updated' };
}

export function deleteJob(overlay: Overlay, command: CommandOf<'job.delete'>): ApplyResult {
  const job = overlay.get('job', command.name);
  if (job === undefined) return notFound('Job', command.name);
  const unmet = unmetPrecondition(command, job);
  if (unmet !== undefined) return unmet;
  removeJob(overlay, job);
  return { kind: 'deleted' };
}

export function removeJob(overlay: Overlay, job: Job): void {
  leaveData(overlay, asService(job));
  overlay.delete(job);
  for (const run of overlay.runsOf(job.metadata.name)) removeRun(overlay, run);
}

/** Settles a tick in the entry that creates its run or reports it as missed (J2). */
export function tickJob(overlay: Overlay, command: CommandOf<'job.tick'>): ApplyResult {
  const { due, settled, nextTick } = command;
  const planned = overlay.get('job', command.job);
  if (
    planned?.metadata.uid !== command.uid ||
    planned.metadata.generation !== command.generation ||
    planned.status.stopped !== undefined ||
    !same(planned.status.settled ?? [], command.settledBefore)
  ) {
    return stale(`job "${command.job}" has changed`);
  }
  const missed = [...command.missed, ...(due === undefined ? [] : fire(overlay, planned, due))];
  const job = present(overlay.get('job', command.job), 'a tick deletes no job');
  // A leader whose clock was ahead may have reported these ticks before their time.
  const again = new Set([due, ...missed.map(({ tick }) => tick)]);
  const earlier = job.status.missed.filter(({ tick }) => !again.has(tick));
  overlay.put('job', {
    ...job,
    status: {
      ...job.status,
      settled: [...settled],
      nextTick,
      missed: [...earlier, ...missed].slice(-jobLimits.missedMax),
      missedCount: job.status.missedCount + missed.length,
    },
  });
  return { kind: 'done' };
}

/** Creates the run of a tick, or returns the tick as missed. */
function fire(overlay: Overlay, job: Job, tick: string): readonly MissedTick[] {
  const { name } = job.metadata;
  const attempts = overlay.assignmentsOfService(serviceNameOf(name)).filter((one) => !blocksJob(job, one)); // J4
  const others = { runs: overlay.runsOf(name), attempts };
  if (overlapOf(job.spec) === 'forbid' && blockingRun(job, job.status.runs + 1, others) !== undefined)
    return [{ tick, reason: 'Overlap' }];
  const result = createRun(overlay, name, { startedBy: { kind: 'schedule' }, tick });
  return result.kind === 'refused' ? [{ tick, reason: 'TooManyRuns' }] : [];
}
