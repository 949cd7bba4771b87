// Facts about jobs and runs that apply, the controllers, agents and clients share. Loads without zod.
//
// A job has runs, a run has tasks, and each attempt of a task is an assignment. To the scheduler and the agents, that is a replica of
// the service `job/NAME` that is never restarted. So capacity, placement, runtimes and secrets work as for services, and names cannot
// collide: no real service has a slash in its name.

import type { Manifest, ManifestService } from '../command.ts';
import type { Assignment, Job, JobSpec, Run, Service, ServiceSpec } from '../objects.ts';
import type { Attempt, MissedTick, RunState } from './job-schema.ts';

export const jobDefaults = { timeZone: 'UTC', retries: 0, parallel: 1, keep: 10 } as const;

export const missedWords: Readonly<Record<MissedTick['reason'], string>> = {
  Overlap: 'an earlier run had not ended',
  TooLate: 'startWithinSeconds had passed',
  Superseded: 'a later tick was due, too',
  TooManyRuns: 'too many runs were active',
};

type Policy = Pick<JobSpec, 'schedule' | 'overlap' | 'onIsolation'>;

export const overlapOf = ({ overlap, schedule }: Policy): NonNullable<JobSpec['overlap']> =>
  overlap ?? (schedule === undefined ? 'allow' : 'forbid');

export const isolationOf = (spec: Policy): NonNullable<JobSpec['onIsolation']> => spec.onIsolation ?? 'keep';

/** `spec` without an `onIsolation` that is the default of level 2, which did not store it. */
export function withoutFormerIsolation(spec: JobSpec): JobSpec {
  const { onIsolation, ...rest } = spec;
  return onIsolation === (overlapOf(rest) === 'allow' ? 'keep' : 'stop') ? rest : spec;
}

const prefix = 'job/';

/** `spec.service` of the attempts of a job. */
export const serviceNameOf = (job: string): string => `${prefix}${job}`;

/** The reverse; undefined for the name of a real service. */
export const jobNameOf = (service: string): string | undefined =>
  service.startsWith(prefix) ? service.slice(prefix.length) : undefined;

export const isAttempt = ({ spec }: Assignment): boolean => spec.workload.run !== undefined;

export const isActiveState = (state: RunState): boolean => state === 'pending' || state === 'running';

export const isFailure = (state: RunState): boolean => state === 'failed' || state === 'unknown';

export const isActive = ({ status }: Run): boolean => isActiveState(status.state);

export const byRunNumber = (a: Run, b: Run): number => a.spec.number - b.spec.number;

/** The fields that a job shares with services, as the spec of one. */
export function serviceSpecOf(spec: JobSpec): ServiceSpec {
  const {
    schedule: _schedule,
    timeZone: _timeZone,
    overlap: _overlap,
    onIsolation: _onIsolation,
    startWithinSeconds: _startWithinSeconds,
    retries: _retries,
    timeoutSeconds: _timeoutSeconds,
    parallel = jobDefaults.parallel,
    after: _after,
    keep: _keep,
    triggers: _triggers,
    ...shared
  } = spec;
  return { ...shared, ports: [], restart: 'never', replicas: parallel };
}

/** The services and jobs of a manifest, each with its path there. */
export const programsIn = ({
  services,
  jobs = [],
}: Manifest): readonly (ManifestService & { readonly path: readonly (string | number)[] })[] => [
  ...services.map(({ name, labels, spec }, at) => ({ name, labels, spec, path: ['spec', 'services', at] })),
  ...jobs.map(({ name, labels, spec }, at) => ({
    name,
    labels,
    spec: serviceSpecOf(spec),
    path: ['spec', 'jobs', at],
  })),
];

/** A job as the scheduler sees it. `status.desired` counts its active runs. */
export const asService = ({
  metadata,
  spec,
  status: {
    active,
    appNode,
    joinedApps,
    bindings,
    volumes,
    disks,
    needsSync,
    needsWriteThrough,
    pushedImage,
  },
}: Job): Service => ({
  kind: 'Service',
  metadata: { ...metadata, name: serviceNameOf(metadata.name) },
  spec: serviceSpecOf(spec),
  status: {
    observedGeneration: 0,
    revision: 1,
    desired: active,
    running: 0,
    ready: 0,
    conditions: [],
    ...(bindings !== undefined && { bindings }),
    ...(volumes !== undefined && { volumes }),
    ...(disks !== undefined && { disks }),
    ...(needsSync && { needsSync }),
    ...(needsWriteThrough && { needsWriteThrough }),
    ...(appNode !== undefined && { appNode }),
    ...(joinedApps !== undefined && { joinedApps }),
    ...(pushedImage !== undefined && { pushedImage }),
  },
});

/** The newest attempt of each task, by index. */
export const lastAttempts = ({ spec, status }: Run): readonly (Attempt | undefined)[] =>
  Array.from({ length: spec.tasks }, (_, task) => status.history.findLast((one) => one.task === task));

/** Whether a task of `run` needs another attempt after `last`. */
export function needsAttempt({ spec }: Run, last: Attempt | undefined): boolean {
  if (spec.cancelledBy !== undefined) return false;
  if (last === undefined || last.uncounted === true) return true;
  const isFinal = last.reason === 'TOO_LATE' || last.reason === 'NEEDS_ADMIN';
  return isFailure(last.state) && last.number <= spec.retries && !isFinal;
}

/** The number of the attempt that follows `last`. */
export const nextAttemptNumber = (last: Attempt | undefined): number =>
  last?.uncounted === true ? last.number : (last?.number ?? 0) + 1;

export const uncountedAttempts = ({ status }: Run, task: number): readonly Attempt[] =>
  status.history.filter((one) => one.task === task && one.uncounted === true);

/** False once its node is down, if a lease ends it. Successors wait for the rest of a long one (../services/leases.ts). */
export const mayBeRunning = ({ spec, status }: Assignment): boolean =>
  status.state !== 'lost' || spec.onIsolation !== 'stop';

/** The name of a run that must end before run `number` of `job` may start. `runs` and `attempts`: all of the job. */
export function blockingRun(
  job: Job,
  number: number,
  { runs, attempts }: { readonly runs: readonly Run[]; readonly attempts: readonly Assignment[] },
): string | undefined {
  if (overlapOf(job.spec) === 'allow') return undefined;
  const own = runs.find(({ spec }) => spec.number === number)?.metadata.uid;
  const other = attempts.find((one) => one.spec.serviceUid !== own && mayBeRunning(one));
  return (
    other?.spec.workload.run?.name ??
    runs.find((one) => one.spec.number < number && isActive(one))?.metadata.name
  );
}

/** An earlier attempt of a task that must end before its retry may start. `attempts`: all of the job. */
export function blockingAttempt(
  job: Job,
  { run, task }: { readonly run: Run; readonly task: number },
  attempts: readonly Assignment[],
): Assignment | undefined {
  if (overlapOf(job.spec) === 'allow') return undefined;
  return attempts.find(
    (one) => one.spec.serviceUid === run.metadata.uid && one.spec.index === task && mayBeRunning(one),
  );
}

/** Until when the first attempt of `run` may start, in milliseconds since 1970; undefined without a limit, and after that start. */
export function startDeadlineMs(
  { spec: { startWithinSeconds } }: Job,
  { spec, status }: Run,
): number | undefined {
  if (spec.tick === undefined || startWithinSeconds === undefined || status.startedAt !== undefined)
    return undefined;
  return Date.parse(spec.tick) + startWithinSeconds * 1_000;
}
