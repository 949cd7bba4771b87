// Rehearsals with the real state and controllers, and modelled agents. hold-crossing.ts crosses them with each hold.

import { expect, test } from 'vitest';
import { findRehearsals } from '../../src/features/alerts/find-rehearsals.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { surveyApps } from '../../src/features/apps/control/survival.ts';
import { present } from '../../src/lib/assert.ts';
import { checkSetting } from '../../src/model/reserved-settings.ts';
import type { RehearsalStatus } from '../../src/model/services/rehearsal-schema.ts';
import type { BodyOf } from '../../src/protocol/agent/declare.ts';
import type { tryRunning } from '../../src/protocol/agent/updates.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { blocksFailover } from '../../src/views/apps/survival.ts';
import { applyingApp } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { finish } from './finish.ts';
import { clusterWith } from './hint-world.ts';
import { operation, prefetched, runningShop, shop, until } from './hold-world.ts';
import { synchronous } from './mirror-world.ts';
import { UpdateWorld } from './update-world.ts';

const statusOf = ({ lab }: UpdateWorld): RehearsalStatus => lab.service('web').status.rehearsal ?? {};

const request = (world: UpdateWorld): unknown =>
  world.run({ kind: 'rehearsal.start', name: 'shop', id: `id-${world.lab.log.length}` });

async function ended(world: UpdateWorld): Promise<RehearsalStatus['last']> {
  await until(world, 'the rehearsal should end', () => statusOf(world).run === undefined);
  return statusOf(world).last;
}

function rehearse(world: UpdateWorld): ReturnType<typeof ended> {
  request(world);
  return ended(world);
}

function viewOf({ lab, states }: UpdateWorld): AppView['status'] {
  const survey = surveyApps({
    view: lab.state,
    states,
    images: new Map(),
    cluster: clusterWith(nodes),
    spareBytesOf: () => undefined,
    planLoss: (node, failovers) =>
      planLoss(lab.state, node, { liveNodes: undefined, wallMs: lab.time, failovers }),
  });
  return present(finish(survey)[0], 'the app exists').status;
}

/** The obstacles and alerts about rehearsals. */
const warningsOf = (world: UpdateWorld): string[] => [
  ...viewOf(world).obstacles.flatMap(({ kind, message }) => (kind === 'rehearsal' ? message : [])),
  ...Array.from(findRehearsals({ view: world.lab.state } as unknown as Facts), ({ alert }) => alert),
];

/** The next run on a node does not end. */
function stall(world: UpdateWorld): void {
  world.responders['updates.tryRunning'] = () => {
    delete world.responders['updates.tryRunning'];
    return new Promise(() => {});
  };
}

test('the holder verifies its copy and runs the pinned images, and no replica or volume changes', async () => {
  const world = prefetched(await runningShop());
  const rows = () => [...world.lab.state.assignments.values(), ...world.lab.state.table('volume').values()];
  const before = rows();
  const asked: unknown[] = [];
  world.responders['updates.tryRunning'] = ({ services, groups }: BodyOf<typeof tryRunning>, node) => {
    asked.push(
      node,
      ...services.map(({ service }) => `${service.service} ${service.pin?.id}`),
      groups[0]?.[0]?.name,
    );
    return {};
  };
  await rehearse(world);
  expect(world.calls).toEqual(['updates.verifyCopy', 'ports.probe', 'updates.tryRunning']);
  expect(asked).toEqual(['n2', 'db id-1', 'web id-1', 'data']);
  expect(viewOf(world).rehearsal).toMatchObject({ node: 'n2', result: 'passed', at: expect.any(String) });
  expect(rows()).toEqual(before);
});

test.each([
  [['open', 'open'], 'passed', 'n3 reaches its port 8080 there'],
  [['silent', 'open'], 'failed', 'n3 cannot connect to its port 8080 at n2'],
  [['silent', 'silent'], 'passed', 'n3 could not check its port 8080'],
])('with its port %j at the next node and at its own, a rehearsal has %s', async (outcomes, result, text) => {
  const world = prefetched(await runningShop());
  world.responders['ports.probe'] = () => ({ outcomes });
  expect(await rehearse(world)).toMatchObject({ result, message: expect.stringContaining(text) });
});

test('a rehearsal fails if the proxy of the app stays behind', async () => {
  const world = prefetched(await runningShop(shop({ ports: [], health: {} })));
  world.run({
    kind: 'setting.put',
    name: 'orion-hosts',
    data: 'n1: { proxies: [{ app: gate, serves: [shop] }] }',
  });
  expect(await rehearse(world)).toMatchObject({
    result: 'failed',
    message: expect.stringContaining('gate, which stays on n1'),
  });
});

test('a pass names the ways that it could not check', async () => {
  const ports = [{ name: 'dns', target: 53, publish: 53, protocol: 'udp', address: '127.0.0.1' }];
  const world = prefetched(await runningShop(shop({ ports, health: {} })));
  expect((await rehearse(world))?.message).toMatch(
    /not checked: its UDP port 53, the program .* on loopback/,
  );
});

test('a pass names the sidecars that the node has left out', async () => {
  const world = prefetched(await runningShop());
  world.responders['updates.tryRunning'] = () => ({ leftOut: ['web'] });
  expect((await rehearse(world))?.message).toContain('web did not work without the internet');
});

test('a failure stays through an impossible rehearsal, and ends with a pass or a change', async () => {
  const world = prefetched(await runningShop());
  const warnings = ['the rehearsal on n2 has failed: web has exited', 'rehearsal-failed'];
  const respond = (response: object) => {
    world.responders['updates.tryRunning'] = () => response;
    return rehearse(world);
  };
  await respond({ failure: 'web has exited; it wrote last:\nits password' });
  expect(warningsOf(world)).toEqual(warnings);
  expect(viewOf(world).survives).toBe('no');
  expect(viewOf(world).obstacles.filter(blocksFailover)).toEqual([]);
  expect(await respond({ obstacle: 'its disk is full' })).toMatchObject({ result: 'impossible' });
  expect(warningsOf(world)).toEqual(warnings);
  await respond({});
  expect(warningsOf(world)).toEqual([]);
  await respond({ failure: 'web has exited' });
  world.run({ kind: 'service.scale', name: 'web', replicas: 1 });
  expect(warningsOf(world)).toEqual(warnings);
  world.run(applyingApp(shop({ env: { A: '1' } })));
  expect([warningsOf(world), viewOf(world).rehearsal]).toEqual([[], undefined]);
});

test('an app whose rehearsal has failed fails over by itself', async () => {
  const world = prefetched(await UpdateWorld.copied(shop(), { name: 'data', failover: 'auto' }));
  world.responders['updates.tryRunning'] = () => ({ failure: 'web has exited' });
  await rehearse(world);
  world.kill('n1');
  await until(world, 'it should fail over', () => world.running('web')[0]?.spec.node === 'n2');
  expect(world.volume().node).toBe('n2');
});

test('a damaged copy fails, and is copied again at once', async () => {
  const world = prefetched(await runningShop());
  world.responders['updates.verifyCopy'] = () => ({ damage: 'base/1 differs from its checksum' });
  expect(await rehearse(world)).toMatchObject({
    result: 'failed',
    message: expect.stringContaining('base/1'),
  });
  await world.pass(3);
  expect(world.volume().results?.map(({ kind }) => kind)).toEqual(['copy']);
});

test('it waits for the images of a new app, and is impossible if they do not come', async () => {
  const world = await runningShop();
  request(world);
  await world.pass(290);
  expect([statusOf(world).run?.activity, world.calls]).toEqual(['waiting for n2 to fetch its images', []]);
  expect(await ended(world)).toMatchObject({ result: 'impossible' });
});

test.each([
  ['has no copy', { name: 'data', copies: 0, cache: false }, () => {}],
  ['is stopped', { name: 'data' }, (world: UpdateWorld) => world.run({ kind: 'app.stop', name: 'shop' })],
  ['n1 is down', { name: 'data' }, (world: UpdateWorld) => (world.kill('n1'), world.pass(60))],
])('it is impossible, and no warning, for an app that "%s"', async (cause, volume, prepare) => {
  const world = prefetched(await UpdateWorld.copied(shop(), volume));
  await prepare(world);
  expect(await rehearse(world)).toMatchObject({
    result: 'impossible',
    message: expect.stringContaining(cause),
  });
  expect([warningsOf(world), world.calls]).toEqual([[], []]);
});

test.each([
  ['without volumes', () => UpdateWorld.running({ web: { image: 'web:1' } })],
  ['with a cache', () => UpdateWorld.copied(shop(), { name: 'data', cache: true })],
])('an app %s runs without data where it would continue', async (_name, start) => {
  const world = prefetched(await start());
  const { node, result } = (await rehearse(world)) ?? {};
  expect([result, [node], world.calls.filter((call) => call !== 'ports.probe')]).toEqual([
    'passed',
    viewOf(world).losses[0]?.to,
    ['updates.tryRunning'],
  ]);
});

test('a synchronous volume is rehearsed from its copy, and the result says so', async () => {
  const world = prefetched(await UpdateWorld.copied(shop(), synchronous));
  await world.pass(60);
  const { holders, mirror } = world.volume();
  expect(await rehearse(world)).toMatchObject({
    result: 'passed',
    node: holders?.[0],
    message: expect.stringContaining(`${mirror?.node} would take over first`),
  });
});

test('a service that would continue on another node gets its image first, and is not blamed for it', async () => {
  const world = await runningShop();
  const members = {
    db: { image: 'db:1', ...mounting('data') },
    web: { image: 'web:1', placement: { labels: { front: 'yes' } } },
  };
  for (const node of ['n1', 'n3']) world.connect(node, { labels: { front: 'yes' } });
  world.run(applyingApp(members, { together: false }));
  await world.pass(30);
  prefetched(world).responders['images.prefetch'] = () => ({ error: 'no route to the registry' });
  expect(await rehearse(world)).toMatchObject({ result: 'impossible', node: 'n2' });
  delete world.responders['images.prefetch'];
  expect(await rehearse(world)).toMatchObject({
    result: 'passed',
    message: expect.stringContaining('web would'),
  });
});

test.each([
  ['a move', (world: UpdateWorld) => world.run(operation('move', 'move')), 'n1'],
  [
    'a verification',
    (world: UpdateWorld) => world.run({ kind: 'volume.verify', name: 'data', id: 'verify' }),
    'n2',
  ],
  ['a new leader', (world: UpdateWorld) => world.changeLeader(), 'n2'],
])('it gives way to %s, and begins again', async (_name, disturb, node) => {
  const world = prefetched(await runningShop());
  stall(world);
  request(world);
  await until(world, 'it should begin', () => world.calls.includes('updates.tryRunning'));
  disturb(world);
  expect(await ended(world)).toMatchObject({ result: 'passed', node });
  expect(world.cancelled).toEqual(['updates.tryRunning']);
});

test('an agent that never responds makes it impossible', async () => {
  const world = prefetched(await runningShop());
  world.responders['updates.tryRunning'] = () => undefined;
  expect(await rehearse(world)).toMatchObject({ result: 'impossible', node: 'n2' });
});

test('the schedule rehearses once for each tick, and writes nothing between them', async () => {
  expect(() => checkSetting('orion-rehearsals', 'weekly')).toThrow('@weekly');
  const world = prefetched(await runningShop());
  const tries = (): number => world.calls.filter((one) => one === 'updates.tryRunning').length;
  world.run({ kind: 'setting.put', name: 'orion-rehearsals', data: '*/2 * * * *\n' });
  await until(world, 'it should be rehearsed', () => statusOf(world).last !== undefined);
  const entries = world.lab.log.length;
  await world.pass(100);
  expect([tries(), world.lab.log.length]).toEqual([1, entries]);
  await world.pass(30);
  expect(tries()).toBe(2);
});
