// Jobs, runs and a plugin for the demo's cluster.

import type { Job, OrionObject, Run } from '../../src/model/objects.ts';
import { ago, metadata, workload } from './demo.ts';

export function run(name: string, ageSeconds: number, result: Partial<Run['status']>): Run {
  const [job = '', number] = name.split('-');
  const { state = 'succeeded' } = result;
  const history = [{ assignment: `${name}-0`, task: 0, number: 1, node: 'pi-1', state }];
  return {
    kind: 'Run',
    metadata: metadata(name, { createdAt: ago(ageSeconds), updatedAt: ago(ageSeconds) }),
    spec: {
      job,
      jobUid: `uid-${job}`,
      number: Number(number),
      startedBy: { kind: 'schedule' },
      tasks: 1,
      retries: 0,
    },
    status: { state, attempts: 1, startedAt: ago(ageSeconds), history, ...result },
  };
}

const failure = { exitCode: 3, message: 'it exited with code 3', lastLines: ['no space left on /backup'] };

const runs = [
  run('backup-9', 122_400, { exitCode: 0, durationSeconds: 754 }),
  run('backup-10', 36_000, { state: 'failed', durationSeconds: 2.4, ...failure }),
  run('sync-7', 75, { state: 'running' }),
];

function jobWith(name: string, spec: Partial<Job['spec']>, status: Partial<Job['status']> = {}): Job {
  const { path, runtime, args, env, resources, stop } = workload;
  const last = runs.findLast((one) => one.spec.job === name);
  const lastRun = last && {
    name: last.metadata.name,
    state: last.status.state,
    createdAt: last.metadata.createdAt,
  };
  const placement = { labels: {}, strategy: 'spread' } as const;
  return {
    kind: 'Job',
    metadata: metadata(name, { owner: 'shop' }),
    spec: { path, runtime, entry: `${name}.js`, args, env, resources, stop, placement, ...spec },
    status: { runs: last?.spec.number ?? 0, active: 0, missed: [], missedCount: 0, lastRun, ...status },
  };
}

export const demoJobs: readonly OrionObject[] = [
  ...runs,
  jobWith('backup', { schedule: ['0 3 * * *'], timeZone: 'Europe/Berlin' }, { nextTick: ago(-14 * 3_600) }),
  jobWith('invoice', { schedule: ['@monthly'] }, { nextTick: '2026-04-01T00:00:00.000Z' }),
  jobWith('report', { after: ['backup'] }),
  jobWith(
    'sync',
    { schedule: ['* 9-17 * * *'] },
    { active: 1, nextTick: ago(-60), missed: [{ tick: ago(0), reason: 'Overlap' }], missedCount: 1 },
  ),
  {
    kind: 'Plugin',
    metadata: metadata('chat'),
    spec: { scheduling: false },
    status: { state: 'failing', peer: 'pi-2', cursor: '0', message: 'the webhook answered with status 404' },
  },
];
