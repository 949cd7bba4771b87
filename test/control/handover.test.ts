// Stop-first rollouts prepare the new replica before the old one stops.

import { describe, expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { isHeld, isReady } from '../../src/model/services/replica.ts';
import { DataWorld, mount, nodes } from './data-world.ts';

const stopFirst: Readonly<Record<string, Partial<ServiceSpec>>> = {
  recreate: { rollout: { strategy: 'recreate' } },
  'surge 0': { rollout: { surge: 0, unavailable: 1 } },
  'a writable mount': { mounts: [mount] },
  'a fixed port': { ports: [{ name: 'sql', port: 5432 }] },
  "the host's network": { container: { network: 'host' } },
  'full nodes': { resources: { cpu: 3, memory: 0 } },
  apart: { placement: { labels: {}, strategy: 'spread', apart: true } },
};

const revision = (number: number): string[] => nodes.map((node, index) => `${index}@${node}:${number}`);

describe.each(Object.entries(stopFirst))('with %s', (_, own) => {
  const spec = { ...own, replicas: 3 };

  test('old replicas run until their successors are prepared', async () => {
    const world = new DataWorld();
    await world.deploy(spec);
    world.isPrepared = () => false;
    await world.deploy({ ...spec, image: 'db:2' });
    expect(world.processList()).toEqual(revision(1));
    expect(world.rows().filter(isHeld)).toHaveLength(own.rollout?.strategy === 'recreate' ? 3 : 1);
    world.isPrepared = () => true;
    await world.settle();
    expect(world.running('db').map((row) => row.spec.revision)).toEqual([2, 2, 2]);
    expect(world.condition('db', 'Progressing')).toMatch(/^True Complete/);
    expect(world.errors).toEqual([]);
  });

  test.each(['stop', 'revert'] as const)(
    'a missing image leaves them running (onFailure: %s)',
    async (onFailure) => {
      const world = new DataWorld();
      const rollout = { ...own.rollout, onFailure };
      await world.deploy({ ...spec, rollout });
      const ids = (): string[] => world.running('db').map(({ metadata }) => metadata.name);
      const before = ids();
      await world.deploy({ ...spec, rollout, image: 'missing' });
      expect(ids()).toEqual(before);
      expect(world.condition('db', 'Progressing')).toMatch(/^False .*no such image/s);
      await world.deploy({ ...spec, rollout, image: 'db:3' });
      expect(world.rows().map((row) => row.spec.workload.image)).toEqual(['db:3', 'db:3', 'db:3']);
    },
  );
});

test.each([0, 86_400_000])(
  "an old replica's stop does not count towards the deadline, with the log's time %i ms ahead",
  async (aheadMs) => {
    const world = new DataWorld();
    const spec = { rollout: { strategy: 'recreate', deadlineSeconds: 60 } } as const;
    await world.deploy(spec);
    world.lab.logTimeMin = world.lab.time + aheadMs;
    const pass = async (seconds: number): Promise<void> => {
      for (const endMs = world.now + seconds * 1_000; world.now < endMs; await world.tick())
        await world.commit();
    };
    world.apply({ ...spec, image: 'db:2' });
    await pass(2);
    const id = world.rows().find(isHeld)?.metadata.name ?? '';
    for (const preparation of ['progressing', 'done'] as const)
      world.run(world.lab.reporting(id, 'starting', { preparation }));
    await pass(45);
    for (const node of nodes) world.agent(node); // The old replica has stopped.
    await pass(1);
    world.run(world.lab.reporting(id, 'starting'));
    await pass(45);
    expect(world.rows().map((row) => [row.spec.revision, isHeld(row)])).toEqual([[2, false]]);
    expect(world.condition('db', 'Progressing')).toMatch(/^True RollingOut/);
    await pass(20);
    expect(world.condition('db', 'Progressing')).toMatch(/^False .*not ready within 60 s/);
  },
);

test("a replica on the host's network leaves a drained node", async () => {
  const world = new DataWorld();
  await world.deploy({ container: { network: 'host' } });
  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  expect(world.processList()).toEqual(['0@n2:1']);
  expect(world.errors).toEqual([]);
});

test('a serving replica stays when a new revision follows one whose image is missing', async () => {
  const world = new DataWorld();
  const spec = { rollout: { onFailure: 'stop' } } as const;
  await world.deploy(spec);
  await world.deploy({ ...spec, image: 'missing' });
  world.apply({ ...spec, image: 'db:3' });
  const serving: number[] = [];
  world.onChanges = () => void serving.push(world.rows().filter(isReady).length);
  await world.settle();
  expect(world.rows().map((row) => row.spec.workload.image)).toEqual(['db:3']);
  expect(serving).not.toContain(0);
});

const recreate = { rollout: { strategy: 'recreate', deadlineSeconds: 60 } } as const;

async function preparing(spec: Partial<ServiceSpec> = recreate) {
  const world = new DataWorld();
  await world.deploy(spec);
  world.isPrepared = () => false;
  await world.deploy({ ...spec, image: 'db:2' });
  return { world, held: world.rows().find(isHeld)! };
}

test('with recreate, no old replica stops before all successors are prepared', async () => {
  const { world } = await preparing({ ...recreate, replicas: 3 });
  world.isPrepared = ({ spec }) => spec.index < 2;
  await world.settle();
  expect(world.processList()).toEqual(revision(1));
});

test('a paused rollout keeps the old replica, though the new one is prepared', async () => {
  const { world } = await preparing();
  world.run({ kind: 'service.rollout', name: 'db', action: 'pause' });
  world.isPrepared = () => true;
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:1']);
});

test('apply refuses the release of a replica whose predecessor may run', async () => {
  const { world, held } = await preparing();
  const { index: _index, node: _node, ...planned } = world.lab.creation('db', 0, 'n1');
  const release = { ...planned, kind: 'assignment.release', assignmentId: held.metadata.name } as const;
  expect(world.lab.refusal(release)).toBe('STALE');
});

test('a drain prepares the replacement of a recreated replica, too', async () => {
  const world = new DataWorld();
  await world.deploy(recreate);
  world.isPrepared = () => false;
  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:1']);
  world.isPrepared = () => true;
  await world.settle();
  expect(world.processList()).toEqual(['0@n2:1']);
});

test('two services that exchange their ports are prepared, and both roll out', async () => {
  const world = new DataWorld();
  for (const node of ['n2', 'n3']) world.run({ kind: 'node.schedule', name: node, schedulable: false });
  const on = (port: number): Partial<ServiceSpec> => ({ ports: [{ name: 'http', port }] });
  await world.deploy(on(1), 'a');
  await world.deploy(on(2), 'b');
  world.isPrepared = () => false;
  world.apply(on(2), 'a');
  await world.deploy(on(1), 'b');
  const both = (): string[] => [...world.processList('a'), ...world.processList('b')];
  expect(both()).toEqual(['0@n1:1', '0@n1:1']);
  world.isPrepared = () => true;
  await world.settle();
  expect(both()).toEqual(['0@n1:2', '0@n1:2']);
});

test('a held replica gets its GPU when it is released', async () => {
  const world = new DataWorld();
  const gpus = [{ id: 'gpu-0', vendor: 'nvidia', model: 'test', memory: 1 }] as const;
  world.connect('n1', { facts: { arch: 'x64', disks: [], runtimes: [], gpus: [...gpus] } });
  const spec = { placement: { labels: {}, strategy: 'spread', gpus: 1 } } as const;
  await world.deploy(spec);
  await world.deploy({ ...spec, image: 'db:2' });
  expect(world.running('db')).toMatchObject([{ spec: { revision: 2, gpus: ['gpu-0'] } }]);
});

test('the deadline does not run while a preparation advances, and counts from when it stalls', async () => {
  const { world, held } = await preparing();
  const pass = async (seconds: number): Promise<string | undefined> => {
    for (let second = 0; second < seconds; second += 1) await world.tick(1_000);
    while (await world.commit());
    return world.condition('db', 'Progressing');
  };
  world.run(world.lab.reporting(held.metadata.name, 'starting', { preparation: 'progressing' }));
  expect(await pass(200)).toMatch(/^True /);
  world.run(world.lab.reporting(held.metadata.name, 'starting'));
  expect(await pass(50)).toMatch(/^True /);
  expect(await pass(20)).toMatch(/^False DeadlineExceeded/);
  expect(world.processList()).toEqual(['0@n1:1']);
});

test('the time that an old replica takes to stop does not count against its successor', async () => {
  const { world, held } = await preparing();
  world.run(world.lab.reporting(held.metadata.name, 'starting', { preparation: 'done' }));
  for (let second = 0; second < 200; second += 1) {
    await world.tick(1_000);
    while (await world.commit());
  }
  expect(world.rows().map(({ spec }) => spec.desired)).toEqual(['stopped', 'running']);
  await world.settle();
  expect(world.lab.state.revisionsOf('db').map(({ result }) => result)).toEqual(['complete', 'complete']);
});
