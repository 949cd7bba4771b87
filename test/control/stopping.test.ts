// Services that are stopped and started: what remains of them, and what an apply, a scale or a rollout makes of them meanwhile.

import { expect, test } from 'vitest';
import type { Assignment, ServiceSpec } from '../../src/model/objects.ts';
import { rolloutOf } from '../../src/model/services/rollout.ts';
import { assignedSet } from '../../src/server/dispatcher/assigned.ts';
import { reorderedBy, withDependencies } from '../../src/server/dispatcher/dependencies.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const stop = (name = 'web') => ({ kind: 'service.stop' as const, name });
const start = (name = 'web') => ({ kind: 'service.start' as const, name });

async function worldWith(services: Record<string, Partial<ServiceSpec>>): Promise<World> {
  const world = new World();
  world.control.start(1);
  for (const node of ['a', 'b']) world.connect(node);
  world.run(applying('shop', services));
  await world.settle();
  return world;
}

const rollout = (world: World) => rolloutOf(world.lab.service('web'), world.lab.state.assignments.values());

test('a stopped service has no replica, and as many as before when it is started', async () => {
  const world = await worldWith({ web: { replicas: 3 } });
  world.run(stop());
  expect(rollout(world).state).toBe('progressing');
  await world.settle();
  expect(world.lab.state.assignments.size).toBe(0);
  expect(world.lab.service('web')).toMatchObject({
    spec: { replicas: 3, stopped: true },
    status: { desired: 0, revision: 1 },
  });
  expect(world.condition('web', 'Available')).toBe('False Stopped: it is stopped');
  expect(rollout(world)).toMatchObject({ state: 'complete', message: 'it is stopped' });
  world.run(start());
  await world.settle();
  expect(world.replicas('web')).toHaveLength(3);
  expect(world.lab.service('web').spec).not.toHaveProperty('stopped');
  expect(world.condition('web', 'Progressing')).toBe('True Complete: every replica is of revision 1');
});

test('a stopped service runs until its stopped dependents have ended, also indirect ones', async () => {
  const world = await worldWith({ db: {}, api: { dependsOn: ['db'] }, web: { dependsOn: ['api'] } });
  const order: string[] = [];
  world.onChanges = (changes) => {
    for (const { before, after } of changes) {
      if (before?.kind !== 'Assignment') continue;
      if (after?.kind !== 'Assignment') order.push(`${before.spec.service} ended`);
      else if (after.spec.desired !== before.spec.desired) order.push(`stop ${before.spec.service}`);
    }
  };
  for (const name of ['db', 'api', 'web']) world.run(stop(name));
  await world.settle();
  expect(order).toEqual(['stop web', 'web ended', 'stop api', 'api ended', 'stop db', 'db ended']);
});

test('a service does not wait for dependents that keep running', async () => {
  const world = await worldWith({ db: {}, web: { dependsOn: ['db'] } });
  world.run(stop('db'));
  await world.settle();
  expect([world.replicas('db').length, world.replicas('web').length]).toEqual([0, 1]);
});

test('agents get the indirect dependencies of a replica, and again when they change', async () => {
  const services = { db: {}, api: {}, web: { dependsOn: ['api'] } };
  const world = await worldWith(services);
  const { state } = world.lab;
  const resent: Assignment[] = [];
  world.onChanges = (changes) => resent.push(...reorderedBy(changes, state));
  world.run(applying('shop', { ...services, api: { dependsOn: ['db'] } }));
  const sent = assignedSet(resent).map((one) => [one.service, withDependencies(one, state).dependencies]);
  expect(Object.fromEntries(sent)).toEqual({ api: ['db'], web: ['api', 'db'] });
});

test('a repeated stop or start changes nothing', async () => {
  const world = await worldWith({ web: {} });
  const version = (): string => world.lab.service('web').metadata.resourceVersion;
  const running = version();
  world.run(start());
  expect(version()).toBe(running);
  world.run(stop());
  await world.settle();
  const stopped = version();
  world.run(stop());
  expect(version()).toBe(stopped);
});

test('apply, scale and undo leave a stopped service stopped', async () => {
  const world = await worldWith({ web: { args: ['1'] } });
  world.run(stop());
  await world.settle();
  expect(world.run(applying('shop', { web: { args: ['1'] } }))).toMatchObject({
    changes: [{ action: 'unchanged' }],
  });
  world.run(applying('shop', { web: { args: ['2'] } }));
  world.run({ kind: 'service.scale', name: 'web', replicas: 2 });
  world.run({ kind: 'service.undo', name: 'web' });
  await world.settle();
  expect(world.lab.state.assignments.size).toBe(0);
  expect(world.lab.service('web').spec).toMatchObject({ stopped: true, replicas: 2, args: ['1'] });
  expect(world.lab.refusal({ kind: 'service.restart', name: 'web' })).toBe('CONFLICT');
  world.run(start());
  await world.settle();
  expect(world.replicas('web')).toHaveLength(2);
});

test('a version that was applied meanwhile is tried at the start, and reverted if it fails', async () => {
  const world = await worldWith({ web: {} });
  world.run(stop());
  world.run(
    applying('shop', { web: { args: ['broken'], rollout: { onFailure: 'revert', deadlineSeconds: 30 } } }),
  );
  await world.settle();
  expect(world.lab.state.revisionsOf('web').at(-1)?.result).toBe('progressing');
  world.readiness = ({ spec }) => !spec.workload.args.includes('broken');
  await world.tick(60_000); // the deadline counts from the start
  world.run(start());
  await world.settle();
  expect(world.running('web').map(({ spec }) => spec.workload.args)).toEqual([['broken']]);
  await world.tick(31_000);
  await world.settle();
  expect(world.running('web').map(({ spec }) => spec.workload.args)).toEqual([[]]);
});

test('everyNode: each node gets its replica back', async () => {
  const world = await worldWith({ web: { everyNode: true, replicas: 0 } });
  world.run(stop());
  await world.settle();
  expect(world.replicas('web')).toEqual([]);
  world.connect('c');
  world.run(start());
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']);
});

test('a service waits for one that is stopped, also when both are started again', async () => {
  const world = await worldWith({ db: {}, web: { dependsOn: ['db'] } });
  for (const name of ['web', 'db']) world.run(stop(name));
  await world.settle();
  world.run(start());
  await world.settle();
  expect(world.replicas('web')).toEqual([]);
  expect(world.condition('web', 'Progressing')).toContain('wait for the service db');
  world.run(start('db'));
  await world.settle();
  expect(world.replicas('web')).toHaveLength(1);
});

test('a node is drained while a service is stopped', async () => {
  const world = await worldWith({ web: { replicas: 2 } });
  world.run(stop());
  world.run({ kind: 'node.drain', name: 'a' });
  await world.settle();
  world.run(start());
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@b', '1@b']);
});
