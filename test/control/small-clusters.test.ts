// Clusters of one or two machines: what they report, and how protection follows them as they grow and shrink.

import { expect, test } from 'vitest';
import { surveyApps } from '../../src/features/apps/control/survival.ts';
import { present } from '../../src/lib/assert.ts';
import { dataFactsOf } from '../../src/model/data-facts.ts';
import { impliedFailoverLabel, protectLabel } from '../../src/model/volumes/conversion.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { givingUp } from '../../src/server/offline/takeover-record.ts';
import { survivalLine } from '../../src/views/apps/survival-line.ts';
import { survivalTone } from '../../src/views/apps/survival.ts';
import { quorumText } from '../../src/views/explain/loss.ts';
import { joinMachine } from '../state/locked-lab.ts';
import { type CopyWorld, mounting } from './copy-world.ts';
import { finish } from './finish.ts';
import { clusterWith, HintWorld } from './hint-world.ts';

const automatic = { name: 'data', failover: { afterSeconds: 10 } };
const isProtected = { labels: { [protectLabel]: 'true', [impliedFailoverLabel]: 'true' } };

function clusterOf(voters: readonly string[], learners: readonly string[] = []): ClusterView {
  const { peers } = clusterWith([...voters, ...learners]);
  return {
    ...clusterWith(voters),
    peers: peers.map((peer) => Object.assign({}, peer, { voter: voters.includes(peer.id) })),
  };
}

const one = clusterOf(['n1']);
const two = clusterOf(['n1'], ['n2']);
const three = clusterOf(['n1', 'n2', 'n3']);
/** The app is on the machine that does not vote. */
const twoReversed = clusterOf(['n2'], ['n1']);

async function remove(world: CopyWorld, ...nodes: readonly string[]): Promise<void> {
  for (const node of nodes) world.kill(node);
  await world.pass(30);
  for (const name of nodes) world.run({ kind: 'node.delete', name });
}

/** The app runs on n1. */
async function worldOf(
  cluster: ClusterView,
  {
    service = isProtected,
    volume = automatic,
    without = [],
  }: { service?: object; volume?: object; without?: string[] } = {},
): Promise<CopyWorld> {
  const { world } = await HintWorld.start();
  await remove(world, ...without);
  world.connect('n1', { labels: { home: 'yes' } });
  world.applyApp({ services: { db: { ...mounting('data'), ...service } }, volumes: [volume] });
  await resize(world, cluster);
  expect(world.where()).toEqual(['db@n1']);
  return world;
}

async function resize(world: CopyWorld, { peers }: ClusterView): Promise<void> {
  world.peers = peers;
  await world.pass(10);
}

const replicasOf = ({ lab }: CopyWorld): unknown[][] =>
  Array.from(lab.state.assignments.values(), ({ metadata, spec }) => [metadata.name, spec.onIsolation]);

function appIn(world: CopyWorld, cluster: ClusterView): AppView {
  const facts = {
    ...world.facts,
    cluster,
    images: new Map(),
    spareBytesOf: () => undefined,
    planLoss: (node: string, failovers: ReadonlyMap<string, string>) =>
      planLoss(world.lab.state, node, {
        liveNodes: world.control.liveNodes,
        wallMs: world.lab.time,
        failovers,
      }),
  };
  return present(finish(surveyApps(facts, 'shop'))[0], 'the app exists');
}

test('one machine has no warning and a single, calm obstacle', async () => {
  const world = await worldOf(one, { without: ['n2', 'n3'] });
  const { status } = appIn(world, one);
  expect(world.status().warnings).toBeUndefined();
  expect(status.obstacles).toMatchObject([
    { smallCluster: 'one-machine', hint: expect.stringContaining('--witness') },
  ]);
  expect([status.survives, survivalTone(status)]).toEqual(['no', 'plain']);
});

test('a machine is alone and healthy only once the others are removed', async () => {
  const world = await worldOf(three);
  for (const node of ['n2', 'n3']) world.kill(node);
  await world.pass(30);
  expect(world.status().warnings).toBeDefined();
  await remove(world, 'n2', 'n3');
  await resize(world, one);
  expect(world.status().warnings).toBeUndefined();
  expect(survivalTone(appIn(world, one).status)).not.toBe('bad');
});

test.each([
  ['orion cluster takeover', two],
  ['orion volume failover app/shop', twoReversed],
])('two machines are healthy, and the verdict names %s', async (command, cluster) => {
  const world = await worldOf(cluster, { without: ['n3'] });
  const app = appIn(world, cluster);
  expect([world.copies(), world.status().warnings]).toEqual([['n2'], undefined]);
  expect([app.status.survives, survivalTone(app.status)]).toEqual(['manual', 'plain']);
  expect(survivalLine(app)).toContain(command);
});

test('the plan for the loss of the first of two machines names the takeover', async () => {
  const { obstacles } = appIn(await worldOf(two, { without: ['n3'] }), two).status;
  const app = { name: 'shop', node: 'n1', to: [], survives: 'manual' as const, obstacles };
  const quorum = { outcome: 'lost', left: 0, need: 1, voters: 1 } as const;
  expect(quorumText({ placement: [], quorum, apps: [app] })).toContain('orion cluster takeover');
});

test('a cluster is small again after a takeover', async () => {
  const { lab } = await worldOf(one, { without: ['n3'] });
  const isSmall = (): unknown =>
    dataFactsOf({ voters: 1, nodes: [...lab.state.nodes.values()], services: [], volumes: [] })?.isSmall;
  expect(isSmall()).toBeUndefined();
  for (const command of givingUp(lab.state, ['n2'], { index: lab.state.appliedIndex, term: lab.term }))
    lab.run(command);
  expect(isSmall()).toBe(true);
});

test('the fence follows the voters without a restart, and each one is acknowledged anew', async () => {
  const world = await worldOf(two);
  const [[replica] = []] = replicasOf(world);
  const fences = [];
  for (const cluster of [three, clusterOf(['n2', 'n3']), three, twoReversed]) {
    await resize(world, cluster);
    expect(replicasOf(world)).toEqual([[replica, cluster === three ? 'stop' : undefined]]);
    fences.push(world.row().status.fence);
  }
  expect(fences).toMatchObject([{ acknowledged: true }, undefined, { acknowledged: true }, undefined]);
  expect(fences[2]?.id).not.toBe(fences[0]?.id);
});

test('an app from two machines fails over by itself once there are three', async () => {
  const world = await worldOf(two);
  await resize(world, three);
  expect(appIn(world, three).status.survives).toBe('yes');
  world.kill('n1');
  await world.pass(60);
  expect(world.row().status.node).not.toBe('n1');
});

test('an owner that was cut off without a fence is never failed over, also when the third voter joins', async () => {
  const world = await worldOf(twoReversed);
  world.cut('n1');
  await resize(world, three);
  await world.pass(200);
  expect(world.row().status).toMatchObject({ node: 'n1', failoverSuspended: true });
});

test('an owner that is away keeps its fence when the cluster shrinks', async () => {
  const world = await worldOf(three, { volume: { name: 'data', failover: { afterSeconds: 300 } } });
  world.cut('n1');
  await resize(world, clusterOf(['n2', 'n3']));
  expect(world.row().status.fence?.acknowledged).toBe(true);
});

test('an app that fits on no later machine gets no fence', async () => {
  const service = { ...isProtected, placement: { labels: { home: 'yes' } } };
  const world = await worldOf(two, { service });
  await resize(world, three);
  expect(world.row().status.fence).toBeUndefined();
  for (const node of ['n2', 'n3']) world.connect(node, { labels: { home: 'yes' } });
  await world.pass(10);
  expect(world.row().status.fence?.acknowledged).toBe(true);
});

test.each<[string, boolean, ClusterView, object]>([
  ['a manifest on the only voter', true, two, {}],
  ['a manifest on one of two voters', false, clusterOf(['n1', 'n2']), {}],
  ['a manifest on the second machine', true, twoReversed, {}],
  ['a protected app on the second machine', false, twoReversed, isProtected],
  ['the same with a written failover', true, twoReversed, { labels: { [protectLabel]: 'true' } }],
  ['a protected app on a node of a single peer', true, clusterOf(['n2']), isProtected],
])('%s is fenced: %s', async (_name, isFenced, cluster, service) => {
  const world = await worldOf(cluster, { service });
  expect(world.row().status.fence !== undefined).toBe(isFenced);
});

test.each([
  [{ name: 'data' }, '--protect'],
  [{ name: 'data', failover: 'manual' }, 'set `failover: auto`'],
])('the volume %j stays manual with three voters, and the hint has %s', async (volume, hint) => {
  const world = await worldOf(two, { volume });
  await resize(world, three);
  const { survives, obstacles } = appIn(world, three).status;
  expect([survives, obstacles[0]?.hint]).toEqual(['manual', expect.stringContaining(hint)]);
});

const missing = { kind: 'missing', message: 'it lacks its identity' } as const;

function reportDisks(world: CopyWorld, node: string, problem?: typeof missing): void {
  const places = ['default', 'hdd'].map((name) => Object.assign({ name, id: name }, problem && { problem }));
  world.run({ kind: 'node.places', fence: world.lab.fence, node, places });
}

const givenUpOn = ({ lab }: CopyWorld, node: string): string[] =>
  ['default', 'hdd'].filter((name) => placeOf(lab.state.nodes.get(node), name)?.isGivenUp);

async function worldWithDisks(node: string): Promise<CopyWorld> {
  const world = await worldOf(three, { volume: { name: 'data' } });
  joinMachine(world.lab, node);
  world.run({ kind: 'node.addDisk', name: node, disk: { name: 'hdd', path: '/mnt/hdd' } });
  reportDisks(world, node);
  return world;
}

test('only a join with new keys gives up a missing disk, and never a named one', async () => {
  const world = await worldWithDisks('n2');
  reportDisks(world, 'n2', missing);
  world.connect('n2');
  expect(givenUpOn(world, 'n2')).toEqual([]);
  joinMachine(world.lab, 'n2');
  expect(givenUpOn(world, 'n2')).toEqual(['default']);
});

test('a disk that has outlived the installation is guarded as before', async () => {
  const world = await worldWithDisks('n2');
  joinMachine(world.lab, 'n2');
  reportDisks(world, 'n2');
  reportDisks(world, 'n2', missing);
  expect(givenUpOn(world, 'n2')).toEqual([]);
});

test('a reinstalled owner keeps missing its disk until its volumes have failed over', async () => {
  const world = await worldWithDisks('n1');
  joinMachine(world.lab, 'n1');
  reportDisks(world, 'n1', missing);
  expect(givenUpOn(world, 'n1')).toEqual([]);
  world.wipe('n1');
  await world.pass(5);
  expect(world.failOver()).toBeUndefined();
  expect(givenUpOn(world, 'n1')).toEqual(['default']);
});
