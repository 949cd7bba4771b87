// Measured memory in the choice of nodes and holders, drains that spread apps, and `orion rebalance --with-data`.

import { expect, onTestFinished, test } from 'vitest';
import { planDataMoves } from '../../src/features/volumes/control/rebalance.ts';
import type { DataPlan } from '../../src/protocol/api/rebalance.ts';
import { like } from '../wording.ts';
import { applyingApp } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { finish } from './finish.ts';
import { HintWorld } from './hint-world.ts';
import { addMirrors, synchronous } from './mirror-world.ts';

/** `sizes`: the memory of n1, n2 and n3. */
async function homelab(sizes: readonly number[] = [], together = true) {
  const cluster = await HintWorld.start();
  onTestFinished(() => cluster.close());
  const { world } = cluster;
  for (const [at, memory] of sizes.entries()) world.connect(`n${at + 1}`, { memory });
  const openOnly = (...open: readonly string[]): void => {
    for (const name of nodes) world.run({ kind: 'node.schedule', name, schedulable: open.includes(name) });
  };
  const nodeOf = (name: string): string | undefined => world.running(name)[0]?.spec.node;
  const deploy = async (
    name: string,
    bytes: number,
    on?: string,
    fields = {},
  ): Promise<string | undefined> => {
    if (on !== undefined) openOnly(on);
    world.run(applyingApp({ [name]: fields }, { name, together }));
    await cluster.pass(5);
    world.measure(name, bytes);
    openOnly(...nodes);
    return nodeOf(name);
  };
  /** The apps run on n1, and have their copies on n2. */
  const crowd = async (names: readonly string[], bytes: number, fields = {}): Promise<void> => {
    world.spareBytes.set('n3', -1);
    for (const name of names) await deploy(name, bytes, 'n1', { ...mounting(name), ...fields });
    world.spareBytes.clear();
    await cluster.pass(10);
  };
  const plan = (): DataPlan =>
    finish(planDataMoves([], { ...world.facts, spareBytesOf: (node) => world.spareBytes.get(node) }));
  const places = (): string =>
    world
      .where()
      .map((one) => one.slice(-1))
      .sort()
      .join('');
  return { cluster, world, openOnly, nodeOf, deploy, crowd, plan, places };
}

const four = ['a', 'b', 'c', 'd'];

test.each([true, false])(
  'a new app gets the free memory, and fits without any (together: %s)',
  async (together) => {
    const { cluster, deploy } = await homelab([], together);
    await deploy('photos', 600, 'n1');
    await deploy('films', 600, 'n2');
    for (const name of ['a', 'b']) await deploy(name, 10, 'n3');
    expect(await deploy('c', 10)).toBe('n3');
    await cluster.pass(10);
    expect((await cluster.orion('rebalance', '--dry-run')).stdout).toContain('even');
    await deploy('huge', 5_000, 'n3');
    expect(await deploy('d', 10, 'n3')).toBe('n3');
  },
);

test.each([true, false])(
  'the app of a lost node avoids a small empty one (together: %s)',
  async (together) => {
    const { cluster, world, deploy, nodeOf } = await homelab([4_000, 500, 4_000], together);
    await deploy('photos', 900, 'n1');
    await deploy('films', 1_000, 'n3');
    world.kill('n1');
    await cluster.pass(20);
    expect(nodeOf('photos')).toBe('n3');
  },
);

test('a peak fades, and ends with its service', async () => {
  const { world, deploy } = await homelab();
  await deploy('a', 800);
  world.lab.time += 600_000;
  world.measure('a', 10);
  expect(world.memory.bytesOf('a')).toBeCloseTo(400, -1);
  world.run({ kind: 'service.delete', name: 'a' });
  expect([world.memory.bytesOf('a'), world.memory.averageBytes]).toEqual([undefined, 0]);
});

test('a new copy goes to the node with free memory, and later measurements write nothing', async () => {
  const { cluster, world, deploy } = await homelab();
  await deploy('films', 400, 'n2');
  await deploy('music', 10, 'n3');
  await deploy('a', 200, 'n1', mounting('a'));
  await cluster.pass(15);
  const entries = world.lab.log.length;
  world.measure('music', 950);
  await cluster.pass(65);
  expect([world.copies('a'), world.lab.log.length]).toEqual([['n3'], entries]);
});

test('a holder that the app has outgrown is replaced, even if the app shrinks meanwhile', async () => {
  const { cluster, world, deploy } = await homelab([4_000, 500, 4_000]);
  world.lagging.add('n3');
  await deploy('a', 600, 'n1', mounting('a'));
  await cluster.pass(3);
  world.lab.time += 600_000;
  world.measure('a', 300);
  await cluster.pass(3);
  expect([world.row('a').status.holders, world.copies('a')]).toEqual([['n2', 'n3'], ['n2']]);
  world.lagging.clear();
  await cluster.pass(4);
  expect(world.copies('a')).toEqual(['n3']);
});

test('of two equal copies, a failover takes the one next to free memory', async () => {
  const { cluster, world, deploy, nodeOf } = await homelab();
  world.applyApp({ volumes: [{ name: 'data', copies: 2, failover: { afterSeconds: 10 } }] });
  await cluster.pass(6);
  await deploy('films', 700, 'n2');
  world.kill('n1');
  await cluster.pass(30);
  expect(nodeOf('db')).toBe('n3');
});

test.each([{}, mounting('a')])('the plan for a loss warns of too little memory for %j', async (fields) => {
  const { cluster, world, deploy } = await homelab();
  await deploy('a', 100, 'n1', fields);
  await deploy('b', 600, 'n2');
  await deploy('c', 600, 'n3');
  expect((await cluster.orion('plan', '--lose', 'n1')).stdout).not.toContain('memory');
  world.measure('a', 600);
  expect((await cluster.orion('plan', '--lose', 'n1')).stdout).toMatch(/warning: n2 .* memory/);
});

test.each([
  [[], 0, '2233'],
  [[], 200, '2233'],
  [[4_000, 1_000, 3_000], 400, '2333'],
])(
  'a drain spreads apps whose copies are on one node: sizes %j, %i bytes each',
  async (sizes, bytes, expected) => {
    const { cluster, world, crowd, places } = await homelab(sizes);
    await crowd(four, bytes);
    world.run({ kind: 'node.drain', name: 'n1' });
    await cluster.pass(40);
    expect(places()).toBe(expected);
  },
);

test('only a confirmed --with-data moves apps and copies, and then nothing is left to move', async () => {
  const { cluster, world, crowd, places } = await homelab();
  const names = [...four, 'e', 'f'];
  await crowd(names, 140);
  expect((await cluster.orion('rebalance')).stdout).toMatch(/--with-data.*\n.*volume\/a.* n1 to n2/);
  expect(await cluster.orion('rebalance', '--with-data')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('volume/a'),
  });
  expect(await cluster.orion('rebalance', '--with-data', '--dry-run')).toMatchObject({ exitCode: 0 });
  expect(places()).toBe('111111');
  expect(await cluster.orion('rebalance', '--with-data', '--yes')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^(volume\/\w: (its copy )?moved .*\n)+$/),
    stderr: expect.stringMatching(/^(plan: .*\n)+$/),
  });
  await cluster.pass(15);
  const pairs = names.map((name) => `${world.row(name).status.node}>${world.copies(name).join()}`);
  expect(pairs.sort()).toEqual(['n1>n2', 'n1>n3', 'n2>n1', 'n2>n3', 'n3>n1', 'n3>n2']);
  world.measure('a', 160);
  expect((await cluster.orion('rebalance')).stdout).toBe('nodes are even\n');
});

test('the plan respects cordons, the space and capacity that its own moves take, and missing copies', async () => {
  const { cluster, world, crowd, plan, openOnly } = await homelab();
  await crowd(four, 200, { resources: { cpu: 1 } });
  const targets = (): unknown => plan().dataMoves?.flatMap(({ kind, to }) => (kind === 'volume' ? to : []));
  openOnly('n1', 'n3');
  expect(targets()).toEqual(['n3', 'n3']);
  world.spareBytes.set('n3', 1.5e9);
  expect([targets(), plan().staying?.[0]?.reason]).toEqual([['n3'], like('n3 … space')]);
  world.spareBytes.clear();
  world.connect('n3', { cpu: 1 });
  expect(targets()).toEqual(['n3']);
  world.kill('n2');
  await cluster.pass(1);
  expect([targets(), plan().staying?.[0]?.reason]).toEqual([undefined, like('… copies …')]);
});

test('the plan moves no copy of privileged data to an untrusted node', async () => {
  const { world, crowd, plan } = await homelab();
  await crowd([...four, 'e', 'f'], 140, { container: { privileged: true } });
  const targets = (trusted: boolean): unknown => {
    world.run({ kind: 'node.trust', name: 'n3', trusted });
    return plan().dataMoves?.flatMap(({ kind, to }) => (kind === 'copy' ? to : []));
  };
  expect(targets(true)).toContain('n3');
  expect(targets(false)).not.toContain('n3');
});

test('a synchronous volume moves only to its mirror', async () => {
  const { cluster, world, deploy, plan, openOnly } = await homelab();
  addMirrors(world);
  world.applyApp({ volumes: [synchronous] });
  await cluster.pass(15);
  await deploy('films', 400, 'n1');
  const mirror = world.status().mirror?.node;
  expect(plan().dataMoves).toMatchObject([{ kind: 'volume', to: mirror }]);
  openOnly(...nodes.filter((one) => one !== mirror));
  expect(plan()).toEqual({ staying: [{ volume: 'data', reason: like('… synchronous …') }] });
});

test.each([
  ['completes', 'n3'],
  ['runs out of space', 'n2'],
])('a holder keeps its moving copy through a change of leader, until the successor %s', async (_, holder) => {
  const { cluster, world, crowd } = await homelab();
  await crowd(['a'], 10);
  const move = (from: string, to: string): string =>
    world.run({ kind: 'volume.moveCopy', name: 'a', id: 'one', from, to }).kind;
  expect([move('n1', 'n3'), move('n2', 'n1'), move('n2', 'n9')]).toEqual(['refused', 'refused', 'refused']);
  world.lagging.add('n3');
  expect(move('n2', 'n3')).toBe('done');
  world.newTerm();
  await cluster.pass(10);
  expect(world.copies('a')).toEqual(['n2']);
  if (holder === 'n3') world.lagging.clear();
  else world.spareBytes.set('n3', -1);
  await cluster.pass(5);
  const { holders, leavingHolder } = world.row('a').status;
  expect([world.copies('a'), holders, leavingHolder]).toEqual([[holder], [holder], undefined]);
});

test('a converted app is never moved away, is named while it is away, and returns by a rebalance', async () => {
  const { cluster, world, deploy, nodeOf, plan } = await homelab();
  for (const app of ['a', 'b', 'c']) {
    await deploy(app, 300, 'n1', { mounts: [{ source: `/srv/${app}`, target: '/data' }] });
    const volumes = [{ volume: app, source: { kind: 'path', path: `/srv/${app}` } }] as const;
    expect(world.run({ kind: 'volume.convert', id: app, app, to: 'n1', volumes })).toEqual({ kind: 'done' });
    await cluster.pass(15);
    const generations = { [app]: { epoch: 0, number: 1 } };
    world.run({ kind: 'volume.commit', name: app, id: app, fence: world.lab.fence, generations });
    await cluster.pass(15);
  }
  const moves = (): unknown => plan().dataMoves?.filter(({ kind }) => kind === 'volume') ?? [];
  expect([world.row('a').status.original?.node, moves()]).toEqual(['n1', []]);
  await cluster.orion('volume', 'move', 'a', 'n2');
  await cluster.pass(30);
  expect(nodeOf('a')).toBe('n2');
  expect((await cluster.orion('status')).stdout).toContain(
    'a (on n2, home n1)\n  orion rebalance --with-data',
  );
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
  expect((await cluster.orion('status')).stdout).not.toContain('orion rebalance');
  expect(plan().staying).toEqual([{ volume: 'a', reason: like('… n1 is down or cordoned') }]);
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });
  await cluster.orion('rebalance', '--with-data', '--yes');
  expect(nodeOf('a')).toBe('n1');
  expect((await cluster.orion('status')).stdout).not.toContain('Away');
});
