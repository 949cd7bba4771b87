// The plans of a drain, a move and a protection, read through the API, and compared with what the controllers then do.

import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Converted } from '../../src/model/volumes/conversion-schema.ts';
import { protectLabel } from '../../src/model/volumes/conversion.ts';
import { drainPlanSchema, movePlanSchema, protectionPlanSchema } from '../../src/protocol/api/plans.ts';
import { outlookOf } from '../../src/views/apps/survival.ts';
import { applyingApp } from './app-world.ts';
import { type CopyWorld, mounting } from './copy-world.ts';
import { HintWorld } from './hint-world.ts';
import { OperationWorld } from './operation-world.ts';

type App = Parameters<CopyWorld['applyApp']>[0];

/** The app `shop` starts on n1. */
async function clusterWith(app: App): Promise<{ hints: HintWorld; world: CopyWorld; client: OrionClient }> {
  const hints = await HintWorld.start();
  onTestFinished(() => hints.close());
  const { world } = hints;
  const admit = (schedulable: boolean): void => {
    for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable });
  };
  admit(false);
  expect(world.applyApp(app).kind).toBe('applied');
  world.providePaths({ mounts: [music] });
  await hints.pass(4);
  admit(true);
  await hints.pass(8);
  return { hints, world, client: new OrionClient({ peers: [await hints.url()] }) };
}

const music = { source: '/srv/music', target: '/music', readOnly: true as const };
const directory = { source: '/srv/shop/db', target: '/db' };

test('a drain moves what its plan says, and the plan changes nothing', async () => {
  const services = { db: mounting('data'), web: {}, files: { mounts: [directory] } };
  const { hints, world, client } = await clusterWith({ services });
  const index = world.lab.state.appliedIndex;
  const items = await client.planDrain(['n1']);
  expect(world.lab.state.appliedIndex).toBe(index);
  expect(drainPlanSchema.parse({ items }).items[0]?.departures).toEqual([
    { kind: 'replica', name: 'files/0', obstacle: expect.stringContaining('its data is on this node') },
    { kind: 'replica', name: 'web/0', to: expect.any(String) },
    { kind: 'volumes', name: 'shop', to: expect.any(String) },
  ]);
  await client.drain('n1');
  await hints.pass(20);
  expect(world.where().filter((one) => one.endsWith('@n1'))).toEqual(['files@n1']);
});

test('the plan of a drain gives the capacity of a node away only once', async () => {
  const { world, client } = await clusterWith({ services: {} });
  const resources = { cpu: 1.5 };
  for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
  world.applyApp({ services: { a: { resources }, b: { resources, ...mounting('data') } } });
  await world.pass(5);
  world.connect('n2', { cpu: 2 });
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: true });
  await world.pass(5);
  expect((await client.planDrain(['n1']))[0]?.departures).toMatchObject([
    { name: 'a/0', to: 'n2' },
    { kind: 'volumes', obstacle: expect.stringContaining('n2 cannot take b') },
  ]);
});

test.each<[string, App, string]>([
  ['a volume', {}, 'its node n1 is down'],
  ['a directory', { services: { db: { mounts: [directory] } }, together: true }, 'has no copy'],
])('an app with %s does not leave a dead machine', async (_, app, obstacle) => {
  const { hints, world, client } = await clusterWith(app);
  world.kill('n1');
  while (world.lab.node('n1').status.state !== 'down') await hints.pass(5);
  expect((await client.planDrain(['n1']))[0]?.departures).toEqual([
    { kind: expect.any(String), name: 'shop', obstacle: expect.stringContaining(obstacle) },
  ]);
});

test('an app with a volume and a directory neither drains nor moves', async () => {
  const { client } = await clusterWith({
    services: { db: { mounts: [{ volume: 'data', target: '/data' }, directory] } },
    together: true,
  });
  const obstacle = expect.stringContaining('n1');
  expect((await client.planDrain(['n1']))[0]?.departures).toEqual([
    { kind: 'volumes', name: 'shop', obstacle },
  ]);
  expect(await client.planMove(['data'])).toMatchObject([{ obstacle }, { obstacle }]);
});

test('the plan names each drain that the quorum refuses', async () => {
  const { client } = await clusterWith({ services: {} });
  const [first, second] = await client.planDrain(['n1', 'n2']);
  expect([first?.quorum, second?.quorum]).toEqual([undefined, expect.stringContaining('n1 is drained')]);
  await client.drain('n1');
  await expect(client.drain('n2')).rejects.toThrow(second?.quorum);
  await expect(client.planDrain(['absent'])).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(client.planDrain([])).rejects.toMatchObject({ code: 'INVALID' });
});

test('a move is refused at exactly the nodes that have an obstacle, and all its groups begin at once', async () => {
  const placement = { labels: { fast: 'yes' } };
  const { hints, world, client } = await clusterWith({ services: { cache: mounting('spool') } });
  for (const name of ['n1', 'n3']) world.run({ kind: 'node.label', name, labels: placement.labels });
  world.run({ kind: 'node.schedule', name: 'n3', schedulable: false });
  world.applyApp({ services: { db: { ...mounting('data'), placement } } });
  await hints.pass(5);
  world.run({ kind: 'node.schedule', name: 'n3', schedulable: true });
  const { items } = movePlanSchema.parse({ items: await client.planMove(['data', 'spool']) });
  const [refused, accepted] = ['n2', 'n3'].map((name) => items.find(({ node }) => node === name));
  expect(accepted).toEqual({
    node: 'n3',
    from: ['n1'],
    volumes: ['data', 'spool'],
    services: ['db', 'cache'],
  });
  expect(refused?.obstacle).toContain('n2 cannot take db');
  await expect(client.volume('data').move('n2')).rejects.toThrow(refused?.obstacle);
  for (const name of accepted?.volumes ?? [])
    expect(world.run({ kind: 'volume.begin', operation: 'move', id: name, name, to: 'n3' })).toEqual({
      kind: 'done',
    });
  await hints.pass(15);
  expect(world.where()).toEqual(['cache@n3', 'db@n3']);
});

const data: Converted = { volume: 'data', source: { kind: 'path', path: directory.source } };
const conversion = { node: 'n1', volumes: [data] };

test.each([
  ['only its data', [directory], 'yes', ['shop']],
  ['a read-only directory that the other nodes lack', [directory, music], 'no', []],
  ['a directory that is left out', [directory, { source: '/srv/other', target: '/other' }], 'no', []],
])(
  'the verdict before the protection of an app with %s is the one afterwards',
  async (_, mounts, outlook, protects) => {
    const { hints, world, client } = await clusterWith({ services: { db: { mounts } }, together: true });
    const reports = ['n2', 'n3'].map((node) => ({ node, states: ['missing' as const] }));
    world.run({ kind: 'node.paths', fence: world.lab.fence, paths: [{ path: music.source }], reports });
    const plan = protectionPlanSchema.parse(await client.planProtection({ app: 'shop', conversion }));
    expect([outlookOf(plan.app.status.obstacles), plan.protects, hints.volumes]).toEqual([
      outlook,
      protects,
      [],
    ]);
    await client.convert('shop', { ...conversion, protects: plan.protects });
    await hints.pass(30);
    const { survives, obstacles } = (await client.app('shop')).status;
    expect([survives, obstacles]).toEqual([
      outlook,
      plan.app.status.obstacles.filter(({ isPassing }) => !isPassing),
    ]);
  },
);

test('the plan of a protection has the refusal of its conversion', async () => {
  const { client } = await clusterWith({ services: { db: { mounts: [directory] } }, together: true });
  const elsewhere = client.planProtection({ app: 'shop', conversion: { ...conversion, node: 'n2' } });
  await expect(elsewhere).rejects.toThrow('db has its data on n1');
  await expect(client.planProtection({ app: 'absent' })).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a conversion protects its app when it succeeds, and tells the app when it fails', async () => {
  const world = await OperationWorld.with({ db: { mounts: [directory] } }, { together: true });
  const begin = (id: string): unknown =>
    world.run({ kind: 'volume.convert', id, app: 'shop', to: 'n1', volumes: [data], protects: ['shop'] });
  const protection = (): unknown => [
    world.lab.state.table('volume').get('data')?.spec.failover !== undefined,
    protectLabel in world.lab.service('db').metadata.labels,
  ];
  begin('first');
  world.report({ error: 'the disk is full' });
  await world.react();
  expect([protection(), world.events()]).toEqual([
    [false, false],
    expect.arrayContaining(['ProtectionFailed']),
  ]);
  begin('second');
  world.run(applyingApp({ db: { mounts: [directory], env: { EDITED: 'meanwhile' } } }));
  await world.settle();
  await world.complete();
  await world.complete();
  expect(protection()).toEqual([true, true]);
});
