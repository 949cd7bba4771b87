// The tasks of a job with a writable mount run on the nodes that have their data.

import { expect, test } from 'vitest';
import { JobWorld } from './job-world.ts';

const job = { runtime: 'container', image: 'tool', mounts: [{ source: '/srv/state', target: '/state' }] };

/** Runs the job once, and returns its node. */
async function run(world: JobWorld): Promise<string | undefined> {
  await world.start('sync');
  const name = world.state.table('job').get('sync')?.status.lastRun?.name ?? '';
  const node = world.attempts(name)[0]?.spec.node;
  if (node !== undefined) await world.exit(name, 0);
  return node;
}

const roundRobin = { ...job, placement: { strategy: 'roundRobin' } };

test('runs stay on the node of the first one, and wait for it until the job is unbound', async () => {
  const world = await JobWorld.with({ sync: roundRobin });
  expect([await run(world), await run(world)]).toEqual(['n1', 'n1']);
  await world.lose('n1');
  expect(await run(world)).toBeUndefined();
  expect(world.state.table('run').get('sync-3')?.status.message).toContain('orion unbind job/sync');
  await world.submit({ kind: 'service.unbind', name: 'job/sync' });
  expect(world.attempts('sync-3')).toMatchObject([{ spec: { node: 'n2' } }]);
});
