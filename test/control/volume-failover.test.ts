// Failovers, and the recovery of volumes after a restore of the cluster.

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkSync } from '../../src/cli/install/synchronous.ts';
import { planVolumeLoss } from '../../src/features/volumes/control/loss.ts';
import { present } from '../../src/lib/assert.ts';
import { levelNeededBy } from '../../src/model/command-level.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { failoverWarning } from '../../src/views/explain/volume-text.ts';
import { applyingApp, appText } from './app-world.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { mount, nodes } from './data-world.ts';
import { addMirrors, synchronous } from './mirror-world.ts';

const failover = { afterSeconds: 10, maxAgeSeconds: 100 };
const automatic = { name: 'data', failover };

const isolations = (world: CopyWorld): unknown[] =>
  [...world.lab.state.assignments.values()].map(({ spec }) => spec.onIsolation);

describe('a manual failover', () => {
  test('is refused while the node is up, takes the newest copy, and sets the old directory aside', async () => {
    const world = await CopyWorld.with({ volumes: [{ name: 'data', copies: 2 }] });
    expect(world.failOver()).toMatch(/n1 is up; `orion volume move data NODE`/);
    world.lagging.add('n2');
    await world.pass(2);
    world.kill('n1');
    await world.pass(13);
    expect([world.where(), world.status().warnings]).toEqual([
      [],
      [
        expect.stringMatching(
          /n1 is down: `orion volume failover data` continues from the copy on n3, which is \d+ s old/,
        ),
      ],
    ]);
    const { epoch, number } = present(world.status().copies?.[0], 'it has a copy');
    expect(world.failOver({ to: 'n2', generation: { epoch, number } })).toMatch(
      /older than the one that was confirmed/,
    );
    expect(world.failOver({ generation: { epoch, number } })).toBeUndefined();
    await world.pass(2);
    expect(world.where()).toEqual(['db@n3']);
    expect(world.status()).toMatchObject({
      epoch: 2,
      origin: { kind: 'copy', generation: { epoch, number } },
    });
    expect(world.events('VolumeFailedOver')).toEqual([
      expect.stringMatching(/from n1 to n3 on request: the copy is \d+ s old/),
    ]);

    world.connect('n1');
    await world.pass(3);
    expect([world.where(), world.disk('n1').setAside, world.copies()]).toMatchObject([
      ['db@n3'],
      [{ epoch: 1 }],
      ['n1', 'n2'],
    ]);
  });

  test('is allowed, but not automatic, if the node is up and has lost its disk', async () => {
    const world = await CopyWorld.with({ volumes: [automatic] });
    world.wipe('n1');
    await world.pass(13);
    expect(world.status()).toMatchObject({
      node: 'n1',
      warnings: [expect.stringMatching(/missing on n1.*failover/)],
    });
    expect(world.failOver()).toBeUndefined();
    await world.pass(2);
    expect(world.where()).toEqual(['db@n2']);
  });
});

describe('an automatic failover', () => {
  const services = { db: mounting('data'), web: {} };

  test('fences and moves the whole app', async () => {
    const world = await CopyWorld.with({ services, together: true });
    world.applyApp({ services, together: true, volumes: [automatic] });
    expect([isolations(world), world.status().fence?.acknowledged]).toEqual([['stop', 'stop'], false]);
    await world.pass(2);
    world.kill('n1');
    await world.pass(9);
    expect(world.status().node).toBe('n1');
    await world.pass(5);
    expect([world.where(), isolations(world).includes(undefined)]).toEqual([['db@n2', 'web@n2'], false]);
    expect(world.events('VolumeFailedOver')).toEqual([
      expect.stringMatching(/automatically: the copy is \d+ s old/),
    ]);

    world.applyApp({ services, together: true, volumes: [{ name: 'data' }] });
    expect([isolations(world).includes('stop'), world.status().fence]).toEqual([false, undefined]);
  });

  test('keeps its fence through a rollout and a changed check, and fences the attempts of jobs', async () => {
    const world = await CopyWorld.with({ volumes: [automatic] });
    const { fence } = world.status();
    const jobs = { dump: mounting('data') };
    const db = { ...mounting('data'), args: ['2'] };
    world.applyApp({ services: { db }, jobs, volumes: [automatic] });
    expect(world.run({ kind: 'job.run', name: 'dump' }).kind).not.toBe('refused');
    await world.pass(3);
    world.applyApp({
      services: { db: { ...db, health: { live: { command: ['true'] } } } },
      jobs,
      volumes: [automatic],
    });
    expect([isolations(world), world.status().fence]).toEqual([
      ['stop', 'stop'],
      { id: fence?.id, acknowledged: true },
    ]);
  });

  test.each<[string, RegExp, (world: CopyWorld) => unknown]>([
    [
      'the fence is not acknowledged',
      /n1 has not acknowledged/,
      (world) => {
        world.stalled.add('n1');
        world.applyApp({ volumes: [{ name: 'data' }] });
        world.applyApp({ volumes: [automatic] });
      },
    ],
    [
      'the copy is too old',
      /would lose \d+ min of writes/,
      (world) => {
        world.lagging.add('n2');
        world.lab.time += 200_000;
      },
    ],
    [
      'a volume of the group is manual',
      /logs has `failover: manual`/,
      (world) => world.applyApp({ services: { db: mounting('data', 'logs') }, volumes: [automatic] }),
    ],
    [
      'a user has a host mount',
      /db also has data in a directory of n1/,
      (world) =>
        world.applyApp({
          services: { db: { mounts: [{ volume: 'data', target: '/db' }, mount] } },
          volumes: [automatic],
        }),
    ],
    [
      'no other node can run the service',
      /n2, which has the newest copy, cannot run its services/,
      (world) => ['n2', 'n3'].map((node) => world.connect(node, { runtimes: ['node'] })),
    ],
  ])('does not happen if %s, and the status says so beforehand', async (_why, reason, change) => {
    const world = await CopyWorld.with({ volumes: [automatic] });
    change(world);
    await world.pass(4);
    expect(world.status().warnings).toContainEqual(expect.stringMatching(reason));
    world.kill('n1');
    await world.pass(14);
    expect(world.status()).toMatchObject({ node: 'n1', warnings: [expect.stringMatching(reason)] });
  });

  /** The owner n1 dies when n3 has a newer copy than n2. */
  async function withNewestOnN3(): Promise<CopyWorld> {
    const world = await CopyWorld.with({ volumes: [{ ...automatic, copies: 2 }] });
    world.lagging.add('n2');
    await world.pass(2);
    world.kill('n1');
    return world;
  }

  test('takes the newest copy also from a cordoned node, and starts the service there', async () => {
    const world = await withNewestOnN3();
    world.run({ kind: 'node.schedule', name: 'n3', schedulable: false });
    await world.pass(14);
    expect(world.where()).toEqual(['db@n3']);
  });

  test('takes an older copy if only its node can run the service', async () => {
    const world = await withNewestOnN3();
    world.connect('n3', { runtimes: ['node'] });
    await world.pass(14);
    expect(world.where()).toEqual(['db@n2']);
  });

  test('waits for a holder that has lost contact, though its session is open', async () => {
    const world = await withNewestOnN3();
    world.lab.nodeState('n1', 'down');
    world.lab.nodeState('n3', 'unknown');
    expect(world.failOver()).toMatch(/n3 has not reported/);
  });

  test('under a new leader waits for the lease again, and for the report of every holder', async () => {
    const world = await CopyWorld.with({ volumes: [{ ...automatic, copies: 2 }] });
    world.lagging.add('n2');
    await world.pass(2);
    world.stalled.add('n3');
    world.kill('n1');
    world.lab.nodeState('n1', 'down');
    world.newTerm();
    world.stalled.clear();
    await world.pass(9);
    expect(world.status().node).toBe('n1');

    world.newTerm();
    world.stalled.add('n3');
    await world.pass(12);
    expect([world.status().node, world.failOver()]).toEqual(['n1', 'n3 has not reported its copy yet']);
    world.stalled.clear();
    await world.pass(3);
    expect(world.where()).toEqual(['db@n3']);
  });

  test('happens again if the target dies right after the commit', async () => {
    const world = await CopyWorld.with({ volumes: [{ ...automatic, copies: 2 }] });
    world.kill('n1');
    while (world.status().node === 'n1') await world.pass(1);
    world.kill('n2');
    await world.pass(14);
    expect([world.where(), world.status().epoch]).toEqual([['db@n3'], 3]);
  });

  test('does not undo a restore of the volume', async () => {
    const world = await CopyWorld.with({ volumes: [automatic] });
    const step = { name: 'data', id: 'op', fence: world.lab.fence };
    const sources = { data: { kind: 'path', path: '/srv/old' } } as const;
    world.run({ kind: 'volume.begin', operation: 'import', name: 'data', id: 'op', to: 'n1', sources });
    world.run({ kind: 'volume.stop', ...step });
    await world.pass(1);
    world.run({ kind: 'volume.commit', ...step, generations: {} });
    world.kill('n1');
    await world.pass(14);
    expect(world.status()).toMatchObject({
      node: 'n1',
      epoch: 2,
      warnings: [expect.stringContaining('before its data was replaced')],
    });
  });
});

describe('a fence spares', () => {
  const dns = { ...mounting('data'), ports: [{ name: 'dns', target: 53, publish: 53, protocol: 'udp' }] };
  const withFence = (fence: boolean): object => ({ name: 'data', failover: { ...failover, fence } });
  const sparedIn = (world: CopyWorld): unknown => world.status().fence?.spared;

  test('the app of a DNS server, which still fails over, and whose former data is set aside', async () => {
    const world = await CopyWorld.with({ services: { dns, web: {} }, together: true, volumes: [automatic] });
    expect([isolations(world), sparedIn(world)]).toEqual([
      [undefined, undefined],
      ['dns', 'web'],
    ]);
    world.kill('n1');
    await world.pass(14);
    expect(world.where()).toEqual(['dns@n2', 'web@n2']);
    world.connect('n1');
    await world.pass(3);
    expect([world.where(), world.disk('n1').setAside]).toMatchObject([['dns@n2', 'web@n2'], [{ epoch: 1 }]]);
  });

  test('an app with `fence: false`, and no DNS server with `fence: true` or a synchronous volume', async () => {
    const world = await CopyWorld.with({ volumes: [withFence(false)] });
    expect([isolations(world), sparedIn(world)]).toEqual([[undefined], ['db']]);
    const fenced = await CopyWorld.with({ services: { dns }, volumes: [withFence(true)] });
    expect([isolations(fenced), sparedIn(fenced)]).toEqual([['stop'], undefined]);
    const mirrored = await CopyWorld.with({ services: {} });
    addMirrors(mirrored, ['n2']);
    mirrored.applyApp({ services: { dns }, volumes: [synchronous] });
    await mirrored.pass(8);
    expect([isolations(mirrored), sparedIn(mirrored)]).toEqual([['stop'], undefined]);
  });

  test('nothing below level 6, where a peer proposes no `fence`', () => {
    const document = JSON.parse(appText({ db: mounting('data') })) as { spec: object };
    const needOf = (volume: object): unknown => {
      const text = JSON.stringify({ ...document, spec: { ...document.spec, volumes: [volume] } });
      return levelNeededBy({ kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false });
    };
    expect([needOf(automatic), needOf(withFence(false))]).toMatchObject([undefined, { level: 6 }]);
  });

  test('no other app that mounts the same volume', async () => {
    const viewer = { mounts: [{ volume: 'data', target: '/data', readOnly: true }] };
    const world = await CopyWorld.with({ volumes: [withFence(false)] });
    world.run(applyingApp({ viewer }, { name: 'logs' }));
    await world.pass(3);
    expect([isolations(world), sparedIn(world)]).toEqual([[undefined, 'stop'], ['db']]);
  });

  test('a container that has listened on port 53 of its node, also after it has stopped', async () => {
    const db = { ...mounting('data'), container: { network: 'host' } };
    const world = await CopyWorld.with({ services: { db }, volumes: [automatic] });
    const report = (listening: readonly { service: string; protocol: 'udp'; port: number }[]): unknown =>
      world.run({
        kind: 'node.proxy',
        fence: world.lab.fence,
        node: 'n1',
        proxy: { port: 8_060, listening: [...listening] },
      });
    report([{ service: 'db', protocol: 'udp', port: 5_353 }]);
    expect(isolations(world)).toEqual(['stop']);
    report([{ service: 'db', protocol: 'udp', port: 53 }]);
    report([]);
    expect(isolations(world)).toEqual([undefined]);
  });

  test('an app until its node has acknowledged `fence: true`, so nothing fails over before that', async () => {
    const world = await CopyWorld.with({ volumes: [withFence(false)] });
    world.stalled.add('n1');
    world.applyApp({ volumes: [withFence(true)] });
    world.kill('n1');
    await world.pass(20);
    expect(world.status()).toMatchObject({ node: 'n1', fence: { acknowledged: false } });
  });
});

test('the plan for the loss of a node says what fails over, waits and is lost', async () => {
  const placement = { placement: { labels: { own: 'yes' } } };
  const world = await CopyWorld.with({
    services: {
      db: mounting('data'),
      a: { ...mounting('a'), ...placement },
      b: { ...mounting('b'), ...placement },
    },
    volumes: [automatic, { name: 'b', copies: 0 }],
  });
  world.connect('n1', { labels: { own: 'yes' } });
  await world.pass(5);
  const [holder = ''] = world.copies();
  expect(planVolumeLoss('n1', world.facts)).toEqual({
    failovers: new Map([['db', holder]]),
    volumes: [
      {
        name: 'a',
        outcome: 'waits',
        text: expect.stringMatching(/n\d cannot take a .*a would wait/),
      },
      { name: 'b', outcome: 'lost', text: expect.stringContaining('all its data is lost') },
      { name: 'data', outcome: 'failsOver', text: expect.stringContaining(`the copy on ${holder}`) },
    ],
  });
  expect(planVolumeLoss(holder, world.facts).volumes).toContainEqual({
    name: 'data',
    outcome: 'losesCopy',
    text: 'loses its only copy',
  });
});

describe('after a restore of the cluster', () => {
  /** The backup has the volume on n1 in epoch 1. It has failed over to n2 since, and n3 has its copy. */
  async function failedOverSinceBackup(): Promise<[CopyWorld, ReturnType<CopyWorld['backUp']>]> {
    const world = await CopyWorld.with();
    const restore = world.backUp();
    world.kill('n1');
    await world.pass(12);
    world.failOver();
    await world.pass(4);
    return [world, restore];
  }

  test('a volume that has not changed stays as it is', async () => {
    const world = await CopyWorld.with({ volumes: [automatic] });
    world.backUp()();
    await world.pass(5);
    expect([world.where(), world.status().warnings]).toEqual([['db@n1'], undefined]);
    expect(world.status()).toMatchObject({
      epoch: 1,
      confirmedIn: world.lab.state.clusterId,
      fence: { acknowledged: true },
    });
  });

  test.each([0, 12])(
    'a later directory wins over the one that the state names, also if it comes %i s late',
    async (seconds) => {
      const [world, restore] = await failedOverSinceBackup();
      restore(['n1', 'n3']);
      await world.pass(seconds);
      world.connect('n2');
      await world.pass(5);
      expect([world.where(), world.status().epoch, world.disk('n2').setAside]).toEqual([['db@n2'], 2, []]);
      expect(world.disk('n1').setAside).toMatchObject([{ epoch: 1 }]);
    },
  );

  test('a later copy is used by itself only when no node is missing', async () => {
    const [world, restore] = await failedOverSinceBackup();
    world.wipe('n2');
    restore(['n1', 'n3']);
    await world.pass(14);
    expect(world.status().warnings).toEqual([
      expect.stringMatching(/n3 has later data.*orion volume failover data/),
    ]);
    world.connect('n2');
    await world.pass(4);
    expect([world.where(), world.status().epoch]).toEqual([['db@n3'], 1_002]);
  });

  test.each([
    [['n1'], ['db@n2'], undefined],
    [nodes, [], [expect.stringContaining('its data is lost')]],
  ])('with %j wiped, the service runs at %j', async (wiped, where, warnings) => {
    const world = await CopyWorld.with();
    const restore = world.backUp();
    for (const node of wiped) world.wipe(node);
    restore();
    await world.pass(6);
    expect([world.where(), world.status().warnings]).toEqual([where, warnings]);
  });

  test.each([
    [['n2', 'n3'], undefined],
    [['n2'], [expect.stringMatching(/no other node can keep a copy|its holder n3 is down/)]],
  ])('one machine that has given up %j has the warnings %j', async (givenUp, warnings) => {
    const world = await CopyWorld.with();
    const restore = world.backUp();
    for (const node of nodes) world.kill(node);
    restore([]);
    await world.pass(60);
    for (const name of givenUp) world.run({ kind: 'node.delete', name });
    world.connect('n1');
    await world.pass(60);
    expect(world.status().confirmedIn).toBe(world.lab.state.clusterId);
    expect(world.status().warnings).toEqual(warnings);
  });

  test('a volume that the state has as pending waits for a node that is down', async () => {
    const world = await CopyWorld.with({ services: { web: {} }, volumes: [{ name: 'data' }] });
    const restore = world.backUp();
    world.applyApp({});
    await world.pass(5);
    const { node: owner = '' } = world.status();
    for (const node of world.copies()) world.wipe(node);
    restore(nodes.filter((node) => node !== owner));
    world.applyApp({});
    await world.pass(14);
    expect(world.status().warnings).toEqual([expect.stringContaining(`${owner} may have its data`)]);
    world.connect(owner);
    await world.pass(5);
    expect(world.where()).toEqual([`db@${owner}`, 'web@n1']);
  });

  test.each(['directory', 'copy'])(
    'a volume that the state lacks is not created empty while a node has its %s',
    async (kind) => {
      const world = await CopyWorld.with({ services: { web: {} } });
      const restore = world.backUp();
      world.applyApp({});
      await world.pass(5);
      const { uid } = world.row().metadata;
      const [owner = '', holder = ''] = [world.status().node, ...world.copies()];
      if (kind === 'copy') world.wipe(owner);
      const survivor = kind === 'copy' ? holder : owner;
      restore(nodes.filter((node) => node !== survivor));
      world.applyApp({});
      await world.pass(3);
      expect(world.status().phase).toBe('creating');
      world.connect(survivor);
      await world.pass(5);
      expect([world.row().metadata.uid, world.where()]).toEqual([uid, [`db@${survivor}`, 'web@n1']]);
    },
  );
});

const faults = fc.array(
  fc.record({
    kind: fc.constantFrom(
      'kill',
      'cut',
      'cut',
      'return',
      'leader',
      'lag',
      'drain',
      'manual',
      'automatic',
      'join',
    ),
    node: fc.constantFrom('owner', 'owner', ...nodes),
    seconds: fc.constantFrom(0, 1, 3, 12),
  }),
  { minLength: 4, maxLength: 10 },
);

test('under any faults, a group runs on one node at a time, stays together, and keeps a whole copy', async () => {
  const property = fc.asyncProperty(faults, async (steps) => {
    const app = { services: { db: mounting('data'), web: mounting('files') }, together: true };
    const specs = (policy: unknown): object[] =>
      ['data', 'files'].map((name) => ({ name, failover: policy }));
    const world = await CopyWorld.with({ ...app, volumes: specs(failover) });
    /** By node that is cut off: until when its processes may run. */
    const runsUntilMs = new Map<string, number>();
    const check = (): void => {
      for (const [node, untilMs] of runsUntilMs) if (world.now >= untilMs) world.processesOf(node).clear();
      expect(nodes.filter((node) => world.processesOf(node).size > 0).length).toBeLessThanOrEqual(1);
      const { node = '', epoch } = world.row().status;
      expect(world.row('files').status).toMatchObject({ node, epoch });
      const outdated = nodes.filter(
        (one) =>
          one !== node && [...world.disk(one).directories.values(), ...world.disk(one).setAside].length > 0,
      );
      expect(world.copies().length + outdated.length).toBeGreaterThan(0);
    };
    const comeBack = (node: string): void => {
      runsUntilMs.delete(node);
      world.connect(node);
      const wanted = new Set(world.lab.state.assignmentsOfNode(node).map(({ metadata }) => metadata.name));
      for (const id of world.processesOf(node)) if (!wanted.has(id)) world.processesOf(node).delete(id);
    };
    for (const { kind, node: which, seconds } of steps) {
      const node = which === 'owner' ? (world.row().status.node ?? '') : which;
      const isConnected = world.control.liveNodes.has(node);
      if (kind === 'cut' && isConnected) {
        const isFenced = world.lab.state
          .assignmentsOfNode(node)
          .every(({ spec }) => spec.onIsolation === 'stop');
        runsUntilMs.set(node, isFenced ? world.now + 7_500 : Infinity);
        world.cut(node);
      } else if (kind === 'kill') world.kill(node);
      else if (kind === 'return' && !isConnected) comeBack(node);
      else if (kind === 'leader') world.newTerm();
      else if (kind === 'lag') world.lagging.add(node);
      else if (kind === 'drain' && which !== 'owner') world.run({ kind: 'node.drain', name: node });
      else if (kind === 'manual' || kind === 'automatic')
        world.applyApp({ ...app, volumes: specs(kind === 'manual' ? kind : failover) });
      else if (kind === 'join') world.applyApp({ ...app, jobs: { dump: mounting('data') } });
      for (let second = 0; second < seconds; second += 1) {
        await world.pass(1);
        check();
      }
    }
    world.lagging.clear();
    for (const node of nodes) {
      world.run({ kind: 'node.schedule', name: node, schedulable: true });
      if (!world.control.liveNodes.has(node)) comeBack(node);
    }
    await world.pass(8);
    check();
    const { node } = world.status();
    expect([world.where(), world.copies().length, world.status().warnings]).toEqual([
      [`db@${node}`, `web@${node}`],
      1,
      undefined,
    ]);
  });
  await fc.assert(property, { numRuns: 25 });
});

describe('the status of a synchronous volume', () => {
  async function mirrored(settings: object = {}, able?: readonly string[]) {
    const world = await CopyWorld.with({ services: {} });
    const devices = addMirrors(world, able);
    world.applyApp({ volumes: [{ ...synchronous, ...settings }] });
    await world.pass(8);
    return { world, devices, mirror: world.status().mirror?.node ?? '' };
  }

  function questionIn(world: CopyWorld): string {
    const status = world.status();
    const target = present(status.failover?.targets[0], 'it can fail over');
    return failoverWarning({ ...world.row(), status }, target, { nodeOf: () => undefined, nowMs: 0 }).join(
      ' ',
    );
  }

  test('says what the loss of either node would do', async () => {
    const { world, mirror } = await mirrored();
    expect(world.status()).toMatchObject({ usedPercent: 5, losesNothing: true });
    expect(world.status().warnings).toBeUndefined();
    expect(['n1', mirror].flatMap((node) => planVolumeLoss(node, world.facts).volumes)).toMatchObject([
      { outcome: 'failsOver', losesNothing: true, text: expect.stringMatching(/mirror.*loses nothing/) },
      { outcome: 'losesCopy', text: expect.stringContaining('loses its mirror') },
    ]);
    expect(checkSync({ problem: 'no module' }, [world.row()]).state).toBe('warning');
  });

  test('names what the other nodes lack, which is then a fault for doctor', async () => {
    const { world } = await mirrored({}, ['n1']);
    expect(world.status().warnings).toEqual([expect.stringMatching(/no mirror: n2 .*drbd-utils/)]);
    expect([[], [world.row()]].map((all) => checkSync({ problem: 'no module' }, all).state)).toEqual([
      'good',
      'wrong',
    ]);
  });

  test.each([
    [nodes, /until the switch to `sync` has ended/],
    [['n2'], /n1 .*drbd-utils.*volume move/],
  ])('warns until it is converted, with DRBD on %j', async (able, warning) => {
    const world = await CopyWorld.with();
    addMirrors(world, able);
    world.applyApp({ volumes: [synchronous] });
    expect(world.status().warnings).toEqual([expect.stringMatching(warning)]);
  });

  test('warns about its size, which can only grow', async () => {
    const { world, devices } = await mirrored();
    Object.assign(devices, { usedPercent: 90, capacityBytes: 2 ** 31 });
    await world.pass(1);
    expect(world.status().warnings?.join()).toMatch(/90 % full.*`size: 2Gi`/);
    const resize = (size: string) => world.applyApp({ volumes: [{ ...synchronous, size }] });
    expect(JSON.stringify(resize('512Mi'))).toMatch(/volumes\[0\].size.*cannot shrink/);
    expect(resize('2Gi').kind).toBe('applied');
  });

  test.each([
    [false, /mirror.*loses nothing/],
    [true, /stale mirror.* \d+ s old/],
  ])('is not lost while only its mirror is left (stale: %s)', async (isStale, text) => {
    const { world, mirror } = await mirrored({ failover: 'manual' });
    if (isStale) world.kill(mirror);
    await world.pass(2);
    for (const node of nodes.filter((one) => one !== mirror)) world.kill(node);
    if (isStale) world.connect(mirror);
    world.disk(mirror).copies.clear();
    await world.pass(20);
    expect(world.status().lost).toBeUndefined();
    expect(world.status().warnings?.[0]).toMatch(text);
    expect(questionIn(world)).toMatch(text);
  });
});
