// A planned move stops nothing before its target has the images.

import { describe, expect, test } from 'vitest';
import { isTrial } from '../../src/model/services/replica.ts';
import { hasMoved } from '../../src/views/explain/move-progress.ts';
import { whyOf } from '../../src/views/explain/why.ts';
import { AppWorld } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { type DataWorld, nodes } from './data-world.ts';
import { OperationWorld } from './operation-world.ts';

const local = { image: 'local:1' };
const on = (node: string): string[] => [`db@${node}`, `web@${node}`];
const failure = /could not be prepared on n2.*no such image/;

/** Only `having` have the image `local:1`, and no node has `missing`. Agents try again. */
function provide(world: DataWorld, ...having: string[]): void {
  world.nodeFault = ({ spec: { workload, node } }) =>
    workload.image === 'missing' || (workload.image === local.image && !having.includes(node))
      ? { reason: 'IMAGE_FAILED', message: 'no such image' }
      : undefined;
  for (const { metadata } of [...world.lab.state.assignments.values()].filter(isTrial))
    world.run(world.lab.reporting(metadata.name, 'starting'));
}

const trialsIn = ({ lab }: DataWorld): number => [...lab.state.assignments.values()].filter(isTrial).length;

async function runningApp(...having: string[]): Promise<AppWorld> {
  const world = new AppWorld();
  provide(world, 'n1', ...having);
  await world.deployApp({ db: {}, web: { ...local, dependsOn: ['db'] } });
  return world;
}

describe('an app', () => {
  test('runs until the target has prepared every service, also under a new leader', async () => {
    const world = await runningApp('n2');
    world.isPrepared = ({ spec }) => spec.service === 'db';
    await world.submit({ kind: 'node.drain', name: 'n1' });
    world.newTerm(nodes);
    await world.settle();
    expect([world.where(), world.drainOf('n1')?.reason, trialsIn(world)]).toEqual([on('n1'), 'Moving', 2]);
    world.isPrepared = () => true;
    await world.settle();
    expect([world.where(), world.drainOf('n1')?.reason, trialsIn(world)]).toEqual([on('n2'), 'Empty', 0]);
  });

  test('blocks a drain until some node has its image', async () => {
    const world = await runningApp();
    const processes = [...world.processesOf('n1')];
    await world.submit({ kind: 'node.drain', name: 'n1' });
    expect([...world.processesOf('n1')]).toEqual(processes);
    expect(world.drainOf('n1')).toMatchObject({ reason: 'Blocked', message: expect.stringMatching(failure) });
    const { services, assignments } = world.lab.state;
    const objects = { services: [...services.values()], assignments: [...assignments.values()] };
    const why = whyOf('db', { ...objects, jobs: [], nodes: [], events: [], wallMs: 0 });
    expect(why?.conditions.map(({ message }) => message).join('\n')).toMatch(failure);
    provide(world, 'n1', 'n3');
    await world.settle();
    expect([world.where(), trialsIn(world)]).toEqual([on('n3'), 0]);
  });

  test.for(['failed', 'starting'] as const)(
    'stays in a blocked drain while a replica is briefly %s',
    async (state) => {
      const world = await runningApp();
      await world.submit({ kind: 'node.drain', name: 'n1' });
      const id = world.rows('web').find((one) => !isTrial(one))?.metadata.name ?? '';
      await world.submit(world.lab.reporting(id, state, state === 'failed' ? { reason: 'CRASHED' } : {}));
      expect([world.where(), world.drainOf('n1')?.reason]).toEqual([on('n1'), 'Blocked']);
    },
  );

  test('is not moved to a prepared node that the new leader has not heard from', async () => {
    const world = await runningApp('n2');
    world.isPrepared = () => false;
    await world.submit({ kind: 'service.move', name: 'db', index: 0, node: 'n2' });
    world.isPrepared = () => true;
    world.agent('n2');
    world.newTerm(['n1', 'n3']);
    const processes = [...world.processesOf('n1')];
    await world.pullPlug('n2');
    expect([[...world.processesOf('n1')], trialsIn(world)]).toEqual([processes, 0]);
  });

  test('leaves a blocked drain with a revision that others can get, or stays when it is cancelled', async () => {
    const world = await runningApp();
    await world.submit({ kind: 'node.drain', name: 'n1' });
    await world.submit({ kind: 'node.schedule', name: 'n1', schedulable: true });
    expect([world.where(), trialsIn(world)]).toEqual([on('n1'), 0]);
    await world.submit({ kind: 'node.drain', name: 'n1' });
    await world.deployApp({ db: {}, web: { dependsOn: ['db'] } });
    expect([world.where(), trialsIn(world)]).toEqual([on('n2'), 0]);
  });

  test.for(['loss', 'deadline'])('does not wait for its trials after a %s', async (event) => {
    const world = await runningApp('n2');
    world.isPrepared = () => false;
    await world.submit({
      kind: 'node.drain',
      name: 'n1',
      ...(event === 'deadline' && { deadlineSeconds: 2 }),
    });
    if (event === 'loss') await world.pullPlug('n1');
    expect([world.where(), trialsIn(world)]).toEqual([on('n2'), 0]);
  });

  test('takes another target if the first is lost', async () => {
    const world = await runningApp('n2', 'n3');
    world.isPrepared = ({ spec }) => spec.node === 'n3';
    await world.submit({ kind: 'node.drain', name: 'n1' });
    await world.pullPlug('n2');
    expect([world.where(), trialsIn(world)]).toEqual([on('n3'), 0]);
  });

  test.for(['continues', 'is cancelled'])('waits in a requested move, which then %s', async (end) => {
    const world = await runningApp();
    const { services, assignments } = world.lab.state;
    const assignment = world.rows()[0]?.metadata.name ?? '';
    const move = { app: 'shop', service: 'db', index: 0, assignment, from: 'n1', to: 'n2' };
    const isOver = (): boolean => hasMoved(move, [...services.values()], [...assignments.values()]);
    await world.submit({ kind: 'service.move', name: 'db', index: 0, node: 'n2' });
    expect(world.where()).toEqual(on('n1'));
    expect(isOver).toThrow(failure);
    if (end === 'continues') provide(world, 'n1', 'n2');
    else world.run({ kind: 'node.schedule', name: 'n2', schedulable: false });
    await world.settle();
    expect([world.where(), trialsIn(world)]).toEqual([on(end === 'continues' ? 'n2' : 'n1'), 0]);
  });
});

describe('the last good version', () => {
  const rollout = { strategy: 'recreate', onFailure: 'stop' } as const;

  test('of a stop-first service leaves only for a node that has its image', async () => {
    const world = new AppWorld();
    provide(world, 'n1');
    await world.deploy({ ...local, rollout });
    await world.deploy({ image: 'missing', rollout });
    await world.submit({ kind: 'node.drain', name: 'n1' });
    expect(world.processList()).toEqual(['0@n1:1']);
    expect(world.drainOf('n1')).toMatchObject({ reason: 'Blocked', message: expect.stringMatching(failure) });
    provide(world, 'n1', 'n3');
    await world.settle();
    expect([world.processList(), trialsIn(world)]).toEqual([['0@n3:1'], 0]);
  });

  test('is what the move of its volume prepares', async () => {
    const db = { ...mounting('data'), rollout };
    const world = await OperationWorld.with({ db: { ...db, ...local } });
    provide(world, 'n1', 'n3');
    await world.deployApp({ db: { ...db, image: 'missing' } });
    await world.move('n2');
    expect(world.volume().results?.[0]?.error).toMatch(failure);
    expect([world.processList(), trialsIn(world)]).toEqual([['0@n1:1'], 0]);
    await world.move('n3');
    await world.complete();
    await world.complete();
    await world.settle();
    expect([world.processList(), trialsIn(world)]).toEqual([['0@n3:1'], 0]);
  });
});
