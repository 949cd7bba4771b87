// Under strict isolation, an app that asks for it gets only nodes that can enforce it, and keeps running on one that no longer can.

import { expect, test } from 'vitest';
import { canRun } from '../../src/features/volumes/control/copies.ts';
import { groupsIn } from '../../src/features/volumes/control/groups.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { isolationFailurePrefix, unprivileged } from '../../src/model/scheduling/isolation.ts';
import type { MachineFacts } from '../../src/model/scheduling/machine-facts.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { checkNodes } from '../../src/views/explain/why.ts';
import { like } from '../wording.ts';
import { applyingApp, AppWorld } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { finish } from './finish.ts';

const name = 'orion-isolation';
const setting = (data: string): CommandBody => ({ kind: 'setting.put', name, data });
const closed = { reachable: 'networks' };
const capable: MachineFacts = { arch: 'x64', gpus: [], disks: [], runtimes: [] };
const facts = { ...capable, isolationProblem: 'nft is missing: install the package nftables' };

const failRules = (world: AppWorld, node: string, hasFailed = true): Promise<unknown> =>
  world.submit({
    kind: 'node.proxy',
    fence: world.lab.fence,
    node,
    proxy: hasFailed ? { problems: [`${isolationFailurePrefix}nft failed`] } : {},
  });

async function strictWorld(): Promise<AppWorld> {
  const world = new AppWorld();
  await world.submit(setting('strict'));
  return world;
}

test('an isolated app waits for a node that can enforce it, and each node names its reason', async () => {
  const world = await strictWorld();
  world.connect('n1', { facts });
  world.connect('n2', { facts });
  await failRules(world, 'n3');
  await world.deployApp({ db: closed, web: {} });
  await world.deployApp({ blog: {} }, { name: 'open' });
  expect(world.created).toEqual(['blog@n1']);
  expect(world.condition('web', 'Placed')).toEqual(
    like('False … 3 nodes cannot enforce strict isolation for db'),
  );
  const verdicts = checkNodes(world.lab.service('db'), [...world.lab.state.nodes.values()], []);
  expect(verdicts.flatMap(({ filters }) => filters.flatMap(({ remedy }) => remedy ?? []))).toEqual([
    like('on n1 … install the package nftables … orion setting set orion-isolation off'),
    like('on n2 … install the package nftables …'),
    like('on n3 … nft failed …'),
  ]);

  await failRules(world, 'n3', false);
  expect(world.where()).toEqual(['db@n3', 'web@n3']);
  const loss = finish(planLoss(world.lab.state, 'n3', { liveNodes: undefined, wallMs: 0 }));
  expect(loss.map(({ node }) => node)).toEqual([null, null]);
  const move = await world.submit({ kind: 'service.move', name: 'web', index: 0, node: 'n1' });
  expect(move).toMatchObject({ kind: 'refused', message: expect.stringContaining('isolation') });
});

test('a stopped member keeps the others from such a node', async () => {
  const world = await strictWorld();
  world.connect('n1', { facts });
  world.run(applyingApp({ db: closed, web: {} }));
  await world.submit({ kind: 'service.stop', name: 'db' });
  expect(world.where()).toEqual(['web@n2']);
});

test('an app keeps running on a node whose rules fail, also through a rollout', async () => {
  const world = await strictWorld();
  await world.deployApp({ db: closed });
  await failRules(world, 'n1');
  await world.deployApp({ db: { ...closed, image: 'app:2' }, web: closed });
  expect([world.where(), world.created]).toEqual([['db@n1'], ['db@n1']]);
  await failRules(world, 'n1', false);
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
});

test('only a lasting problem keeps copies from a node', async () => {
  const world = await strictWorld();
  await world.deployApp({ db: { ...closed, ...mounting('data') } });
  world.connect('n2', { facts });
  await failRules(world, 'n3');
  const mayHold = (node: string): boolean[] =>
    groupsIn(world.lab.state).map((group) => canRun(group, node, world.lab.state));
  expect([mayHold('n2'), mayHold('n3')]).toEqual([[false], [true]]);
});

test('neither the setting nor a manifest isolates an app that runs on such a node', async () => {
  const world = new AppWorld();
  await world.submit(setting('off'));
  world.connect('n1', { facts });
  await world.deployApp({ db: closed });
  const refusal = { code: 'CONFLICT', message: like('… "shop" runs on n1 … nft is missing …') };
  expect(await world.submit(setting('strict'))).toMatchObject(refusal);
  expect(await world.submit({ kind: 'setting.delete', name })).toMatchObject(refusal);

  await world.deployApp({ db: {} });
  expect(await world.submit(setting('strict'))).toMatchObject({ kind: 'object' });
  expect(await world.submit(applyingApp({ db: closed }))).toMatchObject(refusal);

  world.connect('n1', { facts: capable });
  await world.deployApp({ db: closed });
  expect(world.created).toEqual(['db@n1']);
});

test('with `off`, every node takes the app again', async () => {
  const world = new AppWorld();
  for (const node of ['n1', 'n2', 'n3']) world.connect(node, { facts });
  await world.deployApp({ db: closed });
  expect(world.where()).toEqual([]);
  await world.submit(setting('off'));
  expect(world.where()).toEqual(['db@n1']);
});

test('by default, an agent without root takes every app but one with a container on internal networks alone', async () => {
  const world = new AppWorld();
  const isolationProblem = `${unprivileged.user}: run it as root`;
  for (const node of ['n1', 'n2', 'n3']) world.connect(node, { facts: { ...capable, isolationProblem } });
  await world.deployApp({ db: closed });
  await world.deployApp({ vault: { networks: [{ name: 'inner', internal: true }] } }, { name: 'safe' });
  expect(world.created).toEqual(['db@n1']);
  expect(await world.submit(setting('strict'))).toMatchObject({ code: 'CONFLICT' });
});
