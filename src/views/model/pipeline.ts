// The pipeline of a job or run: all jobs that `after` connects to it, in stages, each with one of its runs.

import type { Job, Run } from '../../model/objects.ts';
import type { World } from './world.ts';

export interface PipelineStep {
  readonly job: Job;
  readonly run: Run | undefined;
}

/** For a job, each step has its newest run. For a run, it has the run that passed data to or from that one, if there is any. */
export function pipelineOf(world: World, subject: Job | Run): readonly (readonly PipelineStep[])[] {
  const stages = stagesOf(
    connectedJobs(world, subject.kind === 'Job' ? subject.metadata.name : subject.spec.job),
  );
  const related = subject.kind === 'Run' ? relatedRuns(world, subject, stages.flat()) : undefined;
  const runOf = (job: string): Run | undefined => (related ? related.get(job) : world.runsOfJob(job)[0]);
  return stages.map((jobs) => jobs.map((job) => ({ job, run: runOf(job.metadata.name) })));
}

function connectedJobs(world: World, start: string): readonly Job[] {
  const names = new Set([start]);
  // Iterating a set includes the entries that are added meanwhile.
  for (const name of names) {
    for (const other of world.objects.Job.get(name)?.spec.after ?? []) names.add(other);
    for (const [other, { spec }] of world.objects.Job) if (spec.after?.includes(name)) names.add(other);
  }
  return [...names].sort().flatMap((name) => world.objects.Job.get(name) ?? []);
}

/** A job is in the first stage that follows all jobs in its `after`. */
function stagesOf(jobs: readonly Job[]): readonly (readonly Job[])[] {
  const names = new Set(jobs.map(({ metadata }) => metadata.name));
  const waits = ({ spec }: Job): boolean => spec.after?.some((name) => names.has(name)) === true;
  const first = jobs.filter((job) => !waits(job));
  return first.length === 0 ? [] : [first, ...stagesOf(jobs.filter(waits))];
}

/** By job. `jobs` is in the order of the stages. */
function relatedRuns(world: World, subject: Run, jobs: readonly Job[]): ReadonlyMap<string, Run> {
  const related = new Map<string, Run>();
  const add = (run: Run): void => {
    if (related.has(run.spec.job)) return;
    related.set(run.spec.job, run);
    for (const one of upstreamRuns(world, run)) add(one);
  };
  const follows = (run: Run): boolean =>
    upstreamRuns(world, run).some((one) => related.get(one.spec.job) === one);
  add(subject);
  for (const { metadata } of jobs) {
    const run = world.runsOfJob(metadata.name).find(follows);
    if (run !== undefined) add(run);
  }
  return related;
}

/** Those that are still kept. A job that is deleted and created again reuses the names of its runs. */
function upstreamRuns(world: World, { metadata, spec: { upstream, startedBy } }: Run): readonly Run[] {
  return (upstream ?? (startedBy.kind === 'after' ? [startedBy.name ?? ''] : []))
    .flatMap((name) => world.objects.Run.get(name) ?? [])
    .filter((one) => one.metadata.createdAt <= metadata.createdAt);
}
