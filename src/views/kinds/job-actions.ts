// The actions on jobs and runs. A job can do anything, so starting one always needs confirmation.

import { isActive, overlapOf } from '../../model/jobs/jobs.ts';
import type { Job, Run } from '../../model/objects.ts';
import { go, openLogs, type Outcome, say } from '../model/outcome.ts';
import { ask, deleteAction, line, write } from '../model/questions.ts';
import { plural } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import type { KindAction } from './kind-view.ts';

const readingActions = (kind: 'Job' | 'Run'): readonly KindAction<unknown>[] => [
  {
    key: 'l',
    hint: 'logs',
    description: 'show its logs',
    ability: 'logs',
    run: ([name]) => openLogs(`${kind.toLowerCase()}/${name}`),
  },
  {
    key: 'w',
    hint: 'why',
    description: 'explain why the job runs, waits or does not run',
    run: ([name]) => go('why', kind, name),
  },
];

export const jobActions: readonly KindAction<Job>[] = [
  ...readingActions('Job'),
  {
    key: 'r',
    hint: 'run',
    description: 'start a run now',
    role: 'developer',
    ability: 'run',
    label: 'Run',
    urgentHint: () => 'run',
    run: (names, world) => runJobs(world, names),
  },
  {
    key: 'c',
    hint: 'cancel',
    description: 'cancel its active runs',
    role: 'developer',
    label: ({ metadata }, world) => (world.runsOfJob(metadata.name).some(isActive) ? 'Cancel' : undefined),
    urgentHint: () => 'cancel',
    run(names, world) {
      const active = names.flatMap((name) => world.runsOfJob(name).filter(isActive));
      return active.length === 0 ? undefined : cancelRuns(active);
    },
  },
  deleteAction('Job', (name, world) => {
    const active = world.objects.Job.get(name)?.status.active ?? 0;
    return `${plural(active, 'active run')} will stop; all runs and logs are deleted`;
  }),
];

export const runActions: readonly KindAction<Run>[] = [
  ...readingActions('Run'),
  {
    key: 'r',
    hint: 'run',
    description: 'start another run of its job',
    role: 'developer',
    ability: 'run',
    label: 'Run again',
    run(names, world) {
      const runs = runsNamed(world, names);
      return runJobs(world, [...new Set(runs.map(({ spec }) => spec.job))], runs);
    },
  },
  {
    key: 'c',
    hint: 'cancel',
    description: 'cancel it',
    role: 'developer',
    label: (one) => (isCancellable(one) ? 'Cancel' : undefined),
    urgentHint: (one) => (isCancellable(one) ? 'cancel' : undefined),
    run(names, world) {
      const runs = runsNamed(world, names);
      return runs.some(isCancellable) ? cancelRuns(runs) : undefined;
    },
  },
];

export const runsNamed = (world: World, names: readonly string[]): readonly Run[] =>
  names.flatMap((name) => world.objects.Run.get(name) ?? []);

/** A run with an unknown result may still block its job. */
const isCancellable = (run: Run): boolean => isActive(run) || run.status.state === 'unknown';

const whileActive = {
  allow: 'a run starts in addition to the active one',
  forbid: 'a run starts when the active one has finished',
  replace: 'a run starts, and cancels the active one',
} as const;

/** A job gets the input of its run in `repeated`, unless a webhook or queue delivered that. */
export function runJobs(world: World, names: readonly string[], repeated: readonly Run[] = []): Outcome {
  const sourceOf = (name: string): Run | undefined =>
    repeated.find(
      ({ spec: { job, input, startedBy } }) =>
        job === name && input !== undefined && ['user', 'after'].includes(startedBy.kind),
    );
  const lines = names.map((name) => {
    const job = world.objects.Job.get(name);
    const isIdle = job === undefined || job.status.active === 0;
    const source = sourceOf(name);
    const input = source === undefined ? '' : `, with the input of run/${source.metadata.name}`;
    return line(`job/${name}: ${isIdle ? 'a run starts now' : whileActive[overlapOf(job.spec)]}${input}`);
  });
  const writes = names.map((name) =>
    write(
      `run job/${name}`,
      (client) => client.runJob(name, { input: sourceOf(name)?.spec.input }),
      ({ metadata }) => `run/${metadata.name} created`,
    ),
  );
  return { kind: 'ask', question: { title: 'Run', lines, writes, isHarmless: true } };
}

export function cancelRuns(runs: readonly Run[]): Outcome {
  const names = runs.filter(isCancellable).map(({ metadata }) => metadata.name);
  if (names.length === 0) return say('there is no active run to cancel');
  return ask(
    `Cancel ${plural(names.length, 'run')}`,
    names.map((name) => line(`run/${name}: its processes stop, and it is not retried`)),
    names.map((name) => write(`cancel run/${name}`, (client) => client.cancelRun(name))),
  );
}
