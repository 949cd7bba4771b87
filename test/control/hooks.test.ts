// `afterDeploy` and `onFailure`: when they are asked for, who runs them, and that nobody does so twice.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import type { HookEnd, HookRun } from '../../src/model/services/hooks.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const hooks = {
  afterDeploy: [{ command: ['warm'] }],
  onFailure: [{ command: ['tell'] }],
} satisfies ServiceSpec['hooks'];

async function worldWith(service: Partial<ServiceSpec>): Promise<World> {
  const world = new World();
  world.control.start(1);
  for (const node of ['node1', 'node2']) world.connect(node);
  await apply(world, service);
  return world;
}

async function apply(world: World, service: Partial<ServiceSpec>): Promise<void> {
  world.run(applying('shop', { web: service }));
  await world.settle();
}

const runs = (world: World): readonly HookRun[] => world.lab.service('web').status.hooks ?? [];
const named = (world: World): readonly string[] =>
  runs(world).map(({ hook, revision, node }) => `${hook} ${revision} ${node}`);

async function end(world: World, end: HookEnd, run = runs(world)[0]): Promise<void> {
  const { id = '', node = '' } = run ?? {};
  world.run({ kind: 'hook.end', fence: world.lab.fence, service: 'web', run: id, node, end });
  await world.settle();
}

const passed: HookEnd = { kind: 'ended', hasPassed: true, words: 'it is warm', output: 'hot', seconds: 1.5 };

const told = (world: World): readonly string[] =>
  [...world.lab.state.events.values()]
    .filter(({ spec }) => spec.reason.startsWith('Hook'))
    .map(({ spec }) => `${spec.type} ${spec.reason}: ${spec.message}`);

test('afterDeploy runs once for each revision, on the node of a replica, whoever leads', async () => {
  const world = await worldWith({ replicas: 2, hooks });
  expect(named(world)).toEqual(['afterDeploy 1 node1']);
  expect(runs(world)[0]?.assignment).toBe(world.running('web')[0]?.metadata.name);
  world.newTerm(['node1', 'node2']);
  await world.settle();
  expect(named(world)).toEqual(['afterDeploy 1 node1']);
  const run = runs(world)[0];
  await end(world, passed);
  await end(world, passed, run);
  expect(runs(world)).toEqual([]);
  expect(told(world)).toEqual([
    'Normal HookPassed: afterDeploy of revision 1 on node1 passed after 1.5 s: it is warm; it wrote last:\nhot',
  ]);
  await apply(world, { replicas: 3, hooks });
  expect(runs(world)).toEqual([]);
  await apply(world, { replicas: 3, args: ['new'], hooks });
  expect(named(world)).toEqual(['afterDeploy 2 node2']);
});

test('changed hooks restart nothing', async () => {
  const world = await worldWith({ replicas: 2 });
  const before = world.running('web').map(({ metadata }) => metadata.name);
  await apply(world, { replicas: 2, hooks: { ...hooks, beforeStart: [{ command: ['a'] }] } });
  expect(world.running('web').map(({ metadata }) => metadata.name)).toEqual(before);
  expect(world.lab.service('web').status.revision).toBe(1);
});

test.each(['revert', 'stop'] as const)('onFailure runs once for a failed rollout (%s)', async (onFailure) => {
  const rollout = { onFailure };
  const world = await worldWith({ hooks, rollout });
  await end(world, passed);
  world.crashes = ({ spec }) => spec.workload.args.includes('bad');
  world.nodeFault = ({ spec }) =>
    spec.workload.args.includes('bad') ? { reason: 'HOOK_FAILED', message: 'no database' } : undefined;
  await apply(world, { args: ['bad'], hooks, rollout });
  expect(named(world)).toEqual(['onFailure 2 node1']);
  expect(runs(world)[0]?.reason).toContain('HOOK_FAILED: no database');
  await end(world, passed);
  world.newTerm(['node1', 'node2']);
  await world.settle();
  expect(runs(world)).toEqual([]); // nor does the revert count as a deployment
  expect(world.lab.service('web').status.revision).toBe(onFailure === 'revert' ? 3 : 2);
});

test('a run whose node is down is told to be unknown and never started elsewhere; its end may come later', async () => {
  const world = await worldWith({ replicas: 2, hooks });
  world.control.sessionClosed('node1');
  for (let seconds = 0; seconds < 12; seconds += 1) {
    await world.tick(1_000);
    while (await world.commit());
  }
  expect(world.lab.node('node1').status.state).toBe('down');
  expect(runs(world)).toMatchObject([{ node: 'node1', isUnknown: true }]);
  const unknown =
    'Warning HookUnknown: afterDeploy of revision 1 on node1 may have run in part: the node is down';
  expect(told(world)).toEqual([unknown]);
  await end(world, passed);
  expect(told(world)).toContainEqual(expect.stringContaining('Normal HookPassed'));
  expect(runs(world)).toEqual([]);
});

test('a run that its agent never started goes to another replica', async () => {
  const world = await worldWith({ replicas: 1, hooks });
  const [first] = runs(world);
  world.run({ kind: 'node.schedule', name: 'node1', schedulable: false });
  const [replica] = world.running('web');
  world.run(world.lab.stopping(replica?.metadata.name ?? ''));
  await world.settle();
  await end(world, { kind: 'notStarted' }, first);
  expect(named(world)).toEqual(['afterDeploy 1 node2']);
  expect(told(world)).toEqual([]);
});
