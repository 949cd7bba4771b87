// The last good version keeps running: when a node returns, after a scale-down, and while a rollout has failed.

import { describe, expect, test } from 'vitest';
import type { Assignment, ServiceSpec } from '../../src/model/objects.ts';
import { diagnose } from '../../src/views/explain/diagnosis.ts';
import { AppWorld, type Members } from './app-world.ts';
import { DataWorld, mount, nodes } from './data-world.ts';

const recreate = { rollout: { strategy: 'recreate' } } as const;

/** The node is cut off until it is down. Its processes keep running. */
async function cutOff(world: DataWorld, node: string): Promise<void> {
  const processes = [...world.processesOf(node)];
  await world.pullPlug(node);
  for (const id of processes) world.processesOf(node).add(id);
}

async function reconnect(world: DataWorld, node: string): Promise<void> {
  world.connect(node);
  await world.settle();
  expect(world.errors).toEqual([]);
}

async function reboot(world: DataWorld, node: string): Promise<void> {
  world.run({ kind: 'node.evict', fence: world.lab.fence, node, cause: 'shutdown' });
  await world.settle();
  await world.pullPlug(node);
  await reconnect(world, node);
}

/** Only the replicas that exist now are ready. */
function slowDown(world: DataWorld): void {
  const known = new Set([...world.lab.state.assignments.values()].map(({ metadata }) => metadata.name));
  world.readiness = ({ metadata }) => known.has(metadata.name);
}

const namesOf = (rows: readonly Assignment[]): string[] => rows.map(({ metadata }) => metadata.name).sort();

async function running(spec: Partial<ServiceSpec> = {}): Promise<DataWorld> {
  const world = new DataWorld();
  world.nodeFault = ({ spec: { workload, held } }) => {
    if (workload.image === 'missing') return { reason: 'IMAGE_FAILED', message: 'no such image' };
    const crashes = workload.image?.startsWith('broken') === true && held !== true;
    return crashes ? { reason: 'CRASH_LOOP', message: 'exited with code 1', exitCode: 1 } : undefined;
  };
  await world.deploy(spec);
  return world;
}

async function runningApp(members: Members): Promise<AppWorld> {
  const world = new AppWorld();
  await world.deployApp(members);
  return world;
}

describe('a node returns', () => {
  test.for([{}, recreate, { replicas: 3 }])(
    'its replica stays if the replacement is not ready: %j',
    async (spec) => {
      const world = await running(spec);
      const before = namesOf(world.rows());
      slowDown(world);
      await cutOff(world, 'n1');
      expect(world.rows()).toHaveLength(before.length + 1);
      world.newTerm(['n2', 'n3']);
      await reconnect(world, 'n1');
      expect(namesOf(world.rows())).toEqual(before);
      expect(world.condition('db', 'Progressing')).toMatch(/^True Complete/);
    },
  );

  test('its replica stops if the replacement serves', async () => {
    const world = await running();
    await cutOff(world, 'n1');
    await reconnect(world, 'n1');
    expect(world.processList()).toEqual(['0@n2:1']);
    expect(world.processesOf('n1').size).toBe(0);
  });

  test.for(['n1', 'n2'])('if neither is ready, the first one stays: %s', async (node) => {
    const world = await running();
    world.readiness = () => false;
    await cutOff(world, 'n1');
    await reconnect(world, 'n1');
    expect(world.processList()).toEqual(['0@n1:1', '0@n2:1']);
    world.readiness = ({ spec }) => spec.node === node;
    await world.settle();
    expect(world.processList()).toEqual([`0@${node}:1`]);
  });

  test.for(['rollout', 'drain'])(
    'during a %s, its replica serves until the successor is ready',
    async (kind) => {
      const world = await running();
      slowDown(world);
      await cutOff(world, 'n1');
      if (kind === 'rollout') await world.deploy({ image: 'db:2' });
      else world.run({ kind: 'node.drain', name: 'n1' });
      await reconnect(world, 'n1');
      expect(world.processList()).toContain('0@n1:1');
      world.readiness = () => true;
      await world.settle();
      expect(world.processList()).toEqual([expect.stringMatching(kind === 'rollout' ? /:2$/ : /@n2:1$/)]);
    },
  );

  test('a replica whose data was given up never writes again', async () => {
    const world = await running({ mounts: [mount] });
    slowDown(world);
    await cutOff(world, 'n1');
    world.run({ kind: 'service.unbind', name: 'db' });
    await world.settle();
    await reconnect(world, 'n1');
    expect(world.processList()).toEqual(['0@n2:1']);
    expect(world.processesOf('n1').size).toBe(0);
  });

  test('an app moves back if it does not serve on its new node yet', async () => {
    const world = await runningApp({ cache: {}, web: { dependsOn: ['cache'] } });
    const before = namesOf(world.rows('web'));
    world.readiness = ({ spec }) => spec.node === 'n1' || spec.service === 'cache';
    await cutOff(world, 'n1');
    expect(world.where()).toContain('web@n2');
    await reconnect(world, 'n1');
    expect(world.where()).toEqual(['cache@n1', 'web@n1']);
    expect(namesOf(world.rows('web'))).toEqual(before);
  });

  test.for([0, 1])('an app moves back while a step runs, which ends once, with status %i', async (status) => {
    const members = (image: string): Members => ({
      migrate: { image, restart: 'never' },
      web: { image, dependsOn: ['migrate'] },
    });
    const world = await runningApp(members('app:1'));
    await world.exit('migrate');
    await cutOff(world, 'n1');
    world.readiness = ({ spec }) => spec.node === 'n1';
    await world.deployApp(members('app:2'));
    const created = world.created.length;
    await reconnect(world, 'n1');
    expect(world.where()).toEqual(['migrate@n2', 'web@n1']);
    await world.exit('migrate', status);
    expect(world.running('web').map(({ spec }) => spec.revision)).toEqual([status === 0 ? 2 : 1]);
    expect(world.created.slice(created)).toEqual(status === 0 ? ['web@n1'] : []);
  });

  test('an app moves back to a cordoned node', async () => {
    const world = await runningApp({ web: {} });
    slowDown(world);
    await cutOff(world, 'n1');
    world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
    await reconnect(world, 'n1');
    expect(world.where()).toEqual(['web@n1']);
  });

  test('a replica that has become surplus serves until the remaining one does', async () => {
    const world = await running({ replicas: 2 });
    world.readiness = ({ spec }) => spec.node === 'n2';
    await cutOff(world, 'n2');
    await world.deploy({ replicas: 1 });
    await reconnect(world, 'n2');
    expect(world.processList()).toEqual(['0@n1:1', '1@n2:1']);
    world.readiness = () => true;
    await world.settle();
    expect(world.processList()).toEqual(['0@n1:1']);
  });

  test.for([{}, recreate])(
    'a surplus replica outlasts a scale-down while its node is silent: %j',
    async (spec) => {
      const world = await running({ ...spec, replicas: 2 });
      world.readiness = ({ spec }) => spec.node === 'n2';
      await world.settle();
      world.control.sessionClosed('n2');
      while (world.lab.node('n2').status.state !== 'unknown') {
        await world.tick(500);
        while (await world.commit());
      }
      await world.deploy({ ...spec, replicas: 1 });
      await reconnect(world, 'n2');
      expect(world.processList()).toEqual(['0@n1:1', '1@n2:1']);
      world.readiness = () => true;
      await world.settle();
      expect(world.processList()).toEqual(['0@n1:1']);
    },
  );
});

test('a scale-down keeps the replica that serves until the remaining one does', async () => {
  const world = await running({ replicas: 3 });
  world.readiness = ({ spec }) => spec.index > 0;
  await world.settle();
  await world.deploy({ replicas: 1 });
  expect(world.processList()).toEqual(['0@n1:1', '1@n2:1']);
  world.readiness = () => true;
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:1']);
});

test.for([
  { image: 'db:2', remaining: 'unready', end: /^0@n.:2$/ },
  { image: 'db:2', remaining: 'lost', end: /^0@n.:2$/ },
  { image: 'missing', remaining: 'lost', end: /^0@n.:1$/ },
])(
  'with recreate, a surplus replica serves until $image is prepared, if the remaining one is $remaining',
  async ({ image, remaining, end }) => {
    const rollout = { strategy: 'recreate', onFailure: 'stop' } as const;
    const world = await running({ replicas: 2, rollout });
    world.readiness = ({ spec }) => spec.index > 0;
    world.isPrepared = () => false;
    await world.settle();
    if (remaining === 'lost') {
      world.run({ kind: 'node.evict', fence: world.lab.fence, node: 'n1', cause: 'shutdown' });
      world.agent('n1');
    }
    await world.deploy({ image, replicas: 1, rollout });
    expect(world.processList()).toContain('1@n2:1');
    world.isPrepared = () => true;
    if (image === 'missing') world.readiness = () => true;
    await world.settle();
    expect([world.processList(), world.errors]).toEqual([[expect.stringMatching(end)], []]);
  },
);

describe('while a rollout has failed', () => {
  const revisions = (world: DataWorld, name = 'db'): number[] =>
    world.running(name).map(({ spec }) => spec.revision);
  const nodeOf = (world: DataWorld): string => world.running('db')[0]?.spec.node ?? '';
  const events: Readonly<Record<string, (world: DataWorld) => Promise<unknown>>> = {
    reboot: async (world) => {
      for (const node of nodes) await reboot(world, node);
    },
    'lost node': (world) => world.pullPlug(nodeOf(world)),
    drain: async (world) => {
      const name = nodeOf(world);
      world.run({ kind: 'node.drain', name });
      await world.settle();
      expect(nodeOf(world)).not.toBe(name);
    },
    'stop and start': async (world) => {
      world.run({ kind: 'service.stop', name: 'db' });
      await world.settle();
      world.newTerm(nodes);
      world.run({ kind: 'service.start', name: 'db' });
      await world.settle();
    },
  };
  const cases = Object.keys(events).flatMap((event) =>
    ['broken', 'missing'].flatMap((image) => [{}, recreate].map((spec) => ({ event, image, spec }))),
  );

  test.for(cases)(
    'the last good version survives a $event: $image, $spec',
    async ({ event, image, spec }) => {
      const world = await running(spec);
      await world.deploy({ ...spec, image });
      expect(revisions(world)).toEqual([1]);
      await events[event]?.(world);
      expect(revisions(world)).toEqual([1]);
      expect(world.condition('db', 'Progressing')).toMatch(/^False ReplicaFailed/);
      await world.deploy({ ...spec, image: 'db:3' });
      expect(revisions(world)).toEqual([3]);
      expect(world.lab.service('db').status.fallback).toBeUndefined();
      expect(world.errors).toEqual([]);
    },
  );

  test('a scale-up starts the last good version, also after several failures', async () => {
    const world = await running();
    await world.deploy({ image: 'broken:1' });
    await world.deploy({ image: 'broken:2' });
    await world.deploy({ image: 'broken:2', replicas: 2 });
    expect(revisions(world)).toEqual([1, 1]);
  });

  test.for([
    { image: 'broken:1', good: 1 },
    { image: 'db:2', good: 2 },
  ])(
    'a revision that completes with zero replicas is good only once it has run: %j',
    async ({ image, good }) => {
      const world = await running();
      await world.deploy({ image, replicas: 0 });
      await world.deploy({ image });
      await world.deploy({ image: 'broken:2', replicas: 0 });
      await world.deploy({ image: 'broken:3' });
      expect(revisions(world)).toEqual([good]);
    },
  );

  test('a successor that is not ready by the deadline gives way, and a changed check tries it again', async () => {
    const rollout = { ...recreate.rollout, deadlineSeconds: 10 };
    const world = await running({ rollout });
    world.readiness = ({ spec }) => spec.revision === 1 || spec.health !== undefined;
    await world.deploy({ rollout, image: 'db:2' });
    for (let round = 0; round < 4; round += 1) await world.settle();
    expect(revisions(world)).toEqual([1]);
    expect(world.condition('db', 'Progressing')).toMatch(/^False DeadlineExceeded/);
    await world.deploy({ rollout, image: 'db:2', health: { startSeconds: 5 } });
    expect(revisions(world)).toEqual([3]);
  });

  test('a revision that fits no node, or is paused, leaves missing replicas to the last good one', async () => {
    const world = await running();
    await world.deploy({ resources: { cpu: 64, memory: 0 } });
    await world.pullPlug('n1');
    expect(revisions(world)).toEqual([1]);
    world.apply({ image: 'db:3' });
    world.run({ kind: 'service.rollout', name: 'db', action: 'pause' });
    await world.pullPlug('n2');
    expect(revisions(world)).toEqual([1]);
    world.run({ kind: 'service.rollout', name: 'db', action: 'resume' });
    await world.settle();
    expect(revisions(world)).toEqual([3]);
  });

  test('the rollout continues if its replica recovers', async () => {
    const world = await running({ replicas: 2 });
    await world.deploy({ replicas: 2, image: 'broken' });
    world.nodeFault = () => undefined;
    for (const { metadata, status } of world.rows())
      if (status.state === 'failed') world.run(world.lab.reporting(metadata.name, 'starting'));
    await world.settle();
    await world.settle();
    expect(revisions(world)).toEqual([2, 2]);
  });

  test('onFailure: revert still reverts', async () => {
    const rollout = { ...recreate.rollout, onFailure: 'revert' } as const;
    const world = await running({ rollout });
    await world.deploy({ rollout, image: 'broken' });
    expect(revisions(world)).toEqual([3]);
  });

  test.for([{ mounts: [mount] }, { volumes: [{ volume: 'data', target: '/data' }] }])(
    'the last good version starts on its data only until a later one has run on it: %j',
    async (data) => {
      const world = await running(data);
      await world.deploy({ ...data, image: 'missing' });
      await reboot(world, 'n1');
      expect(revisions(world)).toEqual([1]);

      await world.deploy({ ...data, image: 'broken' });
      await world.deploy({ ...data, image: 'missing' });
      await reboot(world, 'n1');
      expect(world.rows()).toEqual([]);
      const { state } = world.lab;
      const { next } = diagnose(world.lab.service('db'), {
        services: [...state.services.values()],
        nodes: [...state.nodes.values()],
        jobs: [],
        assignments: [],
        events: [],
        wallMs: world.lab.time,
      });
      expect(next).toMatch(
        'mounts' in data
          ? /orion restart db.*orion rollout undo db --to-revision 1/
          : /Deploy a fix.*orion rollout undo app\/db --with-data --to-revision \d/,
      );
      world.run({ kind: 'service.undo', name: 'db', revision: 1 });
      await world.settle();
      expect(revisions(world)).toEqual([5]);
    },
  );

  test('the last good version does not start in a directory that a later one has used under another index', async () => {
    const data = { mounts: [mount], replicas: 2 };
    const world = await runningApp({ web: data });
    world.nodeFault = ({ spec }) =>
      spec.revision > 1 && spec.held !== true
        ? { reason: 'CRASH_LOOP', message: '', exitCode: 1 }
        : undefined;
    await world.deployApp({ web: { ...data, image: 'app:2' } });
    await reboot(world, 'n1');
    expect(revisions(world, 'web')).toEqual([]);
  });

  test('a program that has run to its end does not run again for a later one that fails', async () => {
    const seed = { ...recreate, restart: 'on-failure' };
    const world = await runningApp({ seed });
    await world.exit('seed');
    await world.deployApp({ seed: { ...seed, image: 'missing' } });
    expect(revisions(world, 'seed')).toEqual([]);
  });

  test.for([
    { other: { restart: 'never', image: 'migrate:2' }, expected: [] },
    { other: { image: 'app:2' }, expected: [] },
    { other: { image: 'nginx:2' }, expected: [1] },
  ])('another member that is updated on the same data: $other', async ({ other, expected }) => {
    const mounts = [mount];
    const world = await runningApp({ web: { mounts }, other: { ...other, mounts, image: 'other:1' } });
    if ('restart' in other) await world.exit('other');
    world.nodeFault = ({ spec }) =>
      spec.service === 'web' && spec.revision > 1 ? { reason: 'IMAGE_FAILED', message: '' } : undefined;
    await world.deployApp({ web: { mounts, image: 'app:2' }, other: { ...other, mounts } });
    if ('restart' in other) await world.exit('other');
    await reboot(world, 'n1');
    expect(revisions(world, 'web')).toEqual(expected);
  });

  test('an app whose migration has failed starts again as it was, and moves as it was', async () => {
    const shop = (version: string): Members => ({
      db: {},
      migrate: { restart: 'never', dependsOn: ['db'], args: [version] },
      web: { ...recreate, dependsOn: ['db', 'migrate'], args: [version] },
      worker: { dependsOn: ['migrate'] },
      proxy: { dependsOn: ['web'] },
    });
    const on = (node: string): string[] => ['db', 'proxy', 'web', 'worker'].map((name) => `${name}@${node}`);
    const world = await runningApp(shop('1'));
    await world.exit('migrate');
    await world.deployApp(shop('2'));
    await world.exit('migrate', 1);
    await reboot(world, 'n1');
    expect(world.where()).toEqual(on('n2'));
    await world.submit({ kind: 'node.drain', name: 'n2' });
    expect(world.where()).toEqual(on('n1'));
    expect(revisions(world, 'web')).toEqual([1]);

    await world.submit({ kind: 'service.restart', name: 'migrate' });
    await world.exit('migrate');
    expect(revisions(world, 'web')).toEqual([2]);
  });
});
