// The questions before a job is run or deleted, or a run is cancelled. A job can do anything, so no single key starts one.

import { isActive, overlapOf } from '../../model/jobs/jobs.ts';
import { type Outcome, say } from './outcome.ts';
import { ask, line } from './questions.ts';
import type { Ref } from './refs.ts';
import { plural } from './wording.ts';
import type { World } from './world.ts';

const whileActive = {
  allow: 'a run starts beside the active one',
  forbid: 'a run starts when the active one has ended',
  replace: 'a run starts, and cancels the active one',
} as const;

export function run(world: World, names: readonly string[]): Outcome {
  const lines = names.map((name) => {
    const job = world.objects.Job.get(name);
    const isIdle = job === undefined || job.status.active === 0;
    return line(`job/${name}: ${isIdle ? 'a run starts now' : whileActive[overlapOf(job.spec)]}`);
  });
  return ask(
    'Run',
    lines,
    names.map((job) => ({ kind: 'run', job })),
  );
}

/** A job stands for its active runs. A run with an unknown result may still block its job, and so can be cancelled. */
export function cancel(world: World, targets: readonly Ref[]): Outcome {
  const runs = targets.flatMap(({ kind, name }) =>
    kind === 'Job' ? world.runsOfJob(name).filter(isActive) : (world.objects.Run.get(name) ?? []),
  );
  const names = runs
    .filter((one) => isActive(one) || one.status.state === 'unknown')
    .map(({ metadata }) => metadata.name);
  if (names.length === 0) return say('there is no active run to cancel');
  return ask(
    `Cancel ${plural(names.length, 'run')}`,
    names.map((name) => line(`run/${name}: its processes stop, and it is not retried`)),
    names.map((name) => ({ kind: 'cancel', run: name })),
  );
}

export function deleteJobs(world: World, names: readonly string[]): Outcome {
  const lines = names.map((name) => {
    const active = world.objects.Job.get(name)?.status.active ?? 0;
    return line(`job/${name}: ${plural(active, 'active run')} will stop; all runs and logs are deleted`);
  });
  return ask(
    `Delete ${plural(names.length, 'job')}`,
    lines,
    names.map((name) => ({ kind: 'delete', collection: 'jobs', name })),
  );
}
