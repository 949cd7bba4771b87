// Failovers and restores of groups with uncopied volumes, the checks of their targets, and drains, through the CLI.

import { expect, onTestFinished, test } from 'vitest';
import { chooseAutomatically } from '../../src/features/volumes/control/failover.ts';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { automaticFailover, automaticFailoverOf } from '../../src/model/volumes/policy.ts';
import { like } from '../wording.ts';
import { type CopyWorld, mounting } from './copy-world.ts';
import { mount } from './data-world.ts';
import { HintWorld } from './hint-world.ts';

const failover = { afterSeconds: 10 };
const cache = { name: 'cache', cache: true };
const files = { name: 'files', copies: 0, backup: { to: 'nas' } };

/** The app runs on n1, and has its copies and backups. */
async function running(app: Parameters<CopyWorld['applyApp']>[0]): Promise<HintWorld> {
  const it = await HintWorld.start();
  onTestFinished(() => it.close());
  expect(it.world.applyApp(app).kind).toBe('applied');
  await it.pass(6);
  it.backUp();
  return it;
}

async function lose(it: HintWorld): Promise<void> {
  it.world.kill('n1');
  await it.pass(16);
}

/** Returns its output, after its effects. */
async function orion(it: HintWorld, line: string, exitCode = 0): Promise<string> {
  const outcome = await it.orion(...line.split(' '));
  expect(outcome).toMatchObject({ exitCode });
  await it.pass(4);
  return outcome.stderr + outcome.stdout;
}

test('a cache starts empty after a failover, and its directory is set aside when the owner returns', async () => {
  const it = await running({ services: { db: mounting('data', 'cache') }, volumes: [cache] });
  const { world } = it;
  expect(await orion(it, 'plan --lose n1', 1)).toMatch(/volume\/cache .*starts empty/);
  await lose(it);
  expect(await orion(it, 'volume failover data --yes')).toMatch(/volume\/cache .*starts empty/);
  expect([world.where(), world.events('VolumeFailedOver')]).toEqual([
    ['db@n2'],
    [like('… cache starts empty')],
  ]);
  world.connect('n1');
  await it.pass(4);
  expect(world.status('cache')).toMatchObject({ phase: 'ready', node: 'n2', epoch: 2 });
  expect(world.disk('n1').setAside.map(({ name }) => name)).toContain('cache');
});

test('the old directory of a cache does not return while its service is stopped', async () => {
  const it = await running({ services: { db: mounting('data', 'cache') }, volumes: [cache] });
  const { world } = it;
  await orion(it, 'stop db');
  await lose(it);
  await orion(it, 'volume failover cache --yes');
  world.connect('n1');
  await it.pass(4);
  expect([world.status('cache').node, world.disk('n1').directories.has('cache')]).toEqual(['n2', false]);
});

test.each([
  [cache, ['db@n2']],
  [{ ...files, cache: true }, ['db@n2']],
  [{ name: 'library', copies: 0 }, []],
  [files, []],
])('an automatic failover empties only caches: %j', async (other, where) => {
  const it = await running({
    services: { db: mounting('data', other.name) },
    volumes: [{ name: 'data', failover }, other],
  });
  await lose(it);
  expect(it.world.where()).toEqual(where);
});

test("an image's volume without copies does not follow its group", async () => {
  const volumes = [
    { name: 'data', failover },
    { name: 'library', copies: 0 },
  ];
  const it = await running({ services: { db: mounting('data', 'library') }, volumes });
  const group = groupIn(it.world.lab.state, it.world.row('data'));
  const fence = { id: 'a', acknowledged: true };
  const fromImage = { service: 'db', path: '/library' };
  const rows = group.volumes.map((one) => ({ ...one, status: { ...one.status, fence, fromImage } }));
  const facts = { view: it.world.lab.state, states: it.world.states };
  expect(chooseAutomatically({ ...group, volumes: rows }, it.world.lab.time, facts)).toEqual({
    kind: 'refused',
    reason: 'the volume library has `copies: 0`',
  });
});

test('a volume without copies starts empty only on request', async () => {
  const volumes = [{ name: 'library', copies: 0 }];
  const it = await running({ services: { db: mounting('data', 'library') }, volumes });
  await lose(it);
  expect(await orion(it, 'volume failover data --yes', 5)).toMatch(/library .* no cache.*--empty/);
  await orion(it, 'volume failover data --empty --yes');
  expect(it.world.where()).toEqual(['db@n2']);
});

test('a lost volume without a whole copy is given up with `copies: 0` and --empty', async () => {
  const services = { db: mounting('data') };
  const it = await running({ services });
  const [holder = ''] = it.world.copies();
  for (const node of [holder, 'n1']) it.world.kill(node);
  await it.pass(16);
  await orion(it, 'volume failover data --empty --yes', 5);
  it.world.applyApp({ services, volumes: [{ name: 'data', copies: 0 }] });
  await orion(it, 'volume failover data --empty --yes');
  expect(it.world.where()).toHaveLength(1);
});

test('below level 6, apply still fences a group whose other volume has no copies', () => {
  const group = [{ spec: { failover: automaticFailover } }, { spec: { copies: 0 } }];
  expect([5, 6].map((level) => automaticFailoverOf(group, level))).toEqual([automaticFailover, undefined]);
});

test.each([
  [{ copies: 0 }, 'n1'],
  [{ cache: true }, 'n2'],
])('if a working node loses another volume of its group, one with %j ends on %s', async (settings, node) => {
  const volumes = [
    { name: 'data', failover },
    { name: 'library', ...settings },
  ];
  const it = await running({ services: { db: mounting('data', 'library') }, volumes });
  it.world.disk('n1').directories.delete('data');
  await it.pass(20);
  expect(it.world.status().node).toBe('n1');
  await orion(it, 'volume failover data --yes');
  expect([it.world.status().node, it.world.status('library').node]).toEqual(['n2', node]);
  if (node === 'n1') await orion(it, 'volume move library n2');
  expect([it.world.where(), it.world.events('VolumeEmptied').length]).toEqual([
    ['db@n2'],
    Number(node === 'n2'),
  ]);
});

test('no automatic failover leaves a library behind that is intact on another disk', async () => {
  const volumes = [
    { name: 'data', failover },
    { name: 'library', copies: 0 },
  ];
  const it = await running({ services: { db: mounting('data', 'library') }, volumes });
  it.loseVolumes('n1', 'failing', ['data']);
  await it.pass(20);
  expect([it.world.status().node, it.world.events('VolumeEmptied')]).toEqual(['n1', []]);
});

test('a cache also starts empty in a restored cluster', async () => {
  const it = await running({ services: { db: mounting('data', 'cache') }, volumes: [cache] });
  it.world.backUp()();
  await it.pass(3);
  await lose(it);
  await orion(it, 'volume failover data --yes');
  expect(it.world.where()).toEqual(['db@n2']);
});

test('a volume with backups but no copies is restored first, or starts empty on request', async () => {
  for (const steps of [['restore files', 'failover data'], ['failover data --empty']]) {
    const it = await running({ services: { db: mounting('data', 'files') }, volumes: [files] });
    await lose(it);
    expect(await orion(it, 'volume failover data --yes', 5)).toMatch(/orion volume restore files.*--empty/);
    for (const step of steps) await orion(it, `volume ${step} --yes`);
    expect([it.world.where(), it.world.events('VolumeEmptied').length]).toEqual([
      ['db@n2'],
      2 - steps.length,
    ]);
  }
});

test('the plan for a lost node proposes the restore that would then be accepted', async () => {
  const it = await running({ services: { db: mounting('files', 'cache') }, volumes: [files, cache] });
  expect(await orion(it, 'plan --lose n1', 1)).toContain('`orion volume restore files`');
});

test('the hint for a backup says if no node can run the service', async () => {
  const it = await running({ services: { db: mounting('files') }, volumes: [files] });
  for (const node of ['n2', 'n3']) it.world.connect(node, { runtimes: ['node'] });
  await lose(it);
  expect(it.world.status('files').warnings?.[0]).toContain('no node can run its services, so add one');
});

test('a restore on another node takes the caches of the group along', async () => {
  const it = await running({ services: { db: mounting('files', 'cache') }, volumes: [files, cache] });
  await lose(it);
  await orion(it, 'volume restore files --yes');
  expect(it.world.where()).toEqual(['db@n2']);
});

test('a failover gives up no write for a node that is full, unless it is forced', async () => {
  const it = await running({ services: { db: { ...mounting('data'), resources: { cpu: 3 } } } });
  const { world } = it;
  await world.deploy({ replicas: 1, resources: { cpu: 3, memory: 0 } }, 'other');
  await lose(it);
  expect(await orion(it, 'volume failover data --yes', 5)).toMatch(/n2 cannot take db .*--force.* n3/);
  expect(world.failOver()).toMatch(/n2 cannot take db/);
  await orion(it, 'volume failover data --yes --force');
  expect(await orion(it, 'why db')).toContain('`orion volume move data n3`');
});

test.each(['manual', failover])(
  'an older copy on a node that can run the service comes first: %j',
  async (policy) => {
    const it = await running({ volumes: [{ name: 'data', copies: 2, failover: policy }] });
    const { world } = it;
    world.lagging.add('n3');
    await it.pass(2);
    world.kill('n1');
    world.connect('n2', { runtimes: ['node'] });
    await it.pass(16);
    if (policy === 'manual')
      expect(await orion(it, 'volume failover data --yes')).toMatch(/copy on n2 is newer/);
    expect([world.where(), world.events('VolumeFailedOver')]).toEqual([
      ['db@n3'],
      [like('… newer copy on n2 …')],
    ]);
  },
);

test('a volume returns to its wiped owner if no other node can run the service', async () => {
  const it = await running({});
  const { world } = it;
  for (const node of ['n2', 'n3']) world.connect(node, { runtimes: ['node'] });
  world.wipe('n1');
  await it.pass(3);
  expect(await orion(it, 'volume failover data --yes', 5)).toMatch(
    /`orion volume failover data --force`.* n1/,
  );
  await orion(it, 'volume failover data --yes --force');
  await orion(it, 'volume move data n1');
  expect(world.where()).toEqual(['db@n1']);
});

test('unbind proposes a move only while the owner has the data', async () => {
  const it = await running({});
  expect(await orion(it, 'unbind db', 5)).toContain('`orion volume move data NODE`');
  it.world.wipe('n1');
  await it.pass(3);
  expect(await orion(it, 'unbind db', 5)).toMatch(/missing on n1: `orion volume failover data`/);
});

test('a developer can neither empty nor verify the volume of a privileged service', async () => {
  const it = await running({
    services: { db: { ...mounting('cache'), container: { privileged: true } } },
    volumes: [cache],
  });
  const { lab } = it.world;
  const { metadata, status } = it.world.row('cache');
  const emptied = [{ name: 'cache', uid: metadata.uid, epoch: status.epoch }];
  const commands: readonly CommandBody[] = [
    { kind: 'volume.verify', name: 'cache', id: 'one' },
    { kind: 'volume.failover', to: 'n2', volumes: [], emptied, isOwnerOutdated: true },
  ];
  const origin = { actor: 'dev', agent: '', from: '', method: 'POST', path: '/', role: 'developer' } as const;
  const results = commands.map((one) => lab.entry(one, { ...origin, operation: one.kind }).result);
  expect(results).toMatchObject([{ code: 'FORBIDDEN' }, { code: 'FORBIDDEN' }]);
});

test('volumes that all start empty wait for a node that the scheduler may use', async () => {
  const it = await running({
    services: { db: mounting('cache'), web: {} },
    together: true,
    volumes: [cache],
  });
  for (const name of ['n2', 'n3']) it.world.run({ kind: 'node.schedule', name, schedulable: false });
  it.breakDisk('n1', 'failing');
  await it.pass(3);
  expect(await orion(it, 'volume failover cache --yes', 5)).toContain('`orion node uncordon n2`');
  await orion(it, 'node uncordon n2');
  await orion(it, 'volume failover cache --yes');
  await it.pass(6);
  expect(it.world.where()).toEqual(['db@n2', 'web@n2']);
});

test('a failed disk fails over by itself', async () => {
  const it = await running({ volumes: [{ name: 'data', failover }] });
  it.breakDisk('n1', 'failing');
  await it.pass(5);
  expect(it.world.status().node).toBe('n1');
  await it.pass(10);
  expect(it.world.where()).toEqual(['db@n2']);
});

test.each([true, false])(
  'a service with a volume and a directory moves by unbind and move; app: %s',
  async (together) => {
    const it = await running({
      services: { db: { mounts: [{ volume: 'data', target: '/v' }, mount] } },
      together,
    });
    expect(await orion(it, 'volume move data n3', 5)).toContain('`orion unbind db --to n3`');
    await orion(it, 'unbind db --to n3');
    await orion(it, 'volume move data n3');
    expect(it.world.where()).toEqual(['db@n3']);
  },
);

test('a volume that is added on a draining node follows the others', async () => {
  const it = await running({});
  const { world } = it;
  await orion(it, 'node cordon n1');
  world.applyApp({ services: { db: mounting('data', 'new') } });
  world.lab.time += 3_600_000;
  await it.pass(2);
  expect(world.status('new')).toMatchObject({ phase: 'creating', node: 'n1' });
  await orion(it, 'node drain n1');
  await it.pass(6);
  expect([world.where(), world.status('new')]).toMatchObject([['db@n2'], { phase: 'ready', node: 'n2' }]);
});

test.each([true, false])(
  'the commands for an app reach all its volumes, with together: %s',
  async (together) => {
    const it = await running({
      together,
      services: { db: mounting('data', 'cache'), web: mounting('uploads') },
      volumes: [cache],
    });
    const nodesOf = (): unknown[] => it.volumes.map(({ status }) => status.node);
    expect(await orion(it, 'volume move shop n3')).toMatch(
      /cache moved to n3[^]*data moved[^]*uploads moved/,
    );
    expect(await orion(it, 'volume copy app/shop')).toMatch(/cache is not copied[^]*uploads copied to n/);
    expect(nodesOf()).toEqual(['n3', 'n3', 'n3']);
    expect((await it.orion('volume', 'failover', 'app/shop', '--yes')).stderr).toContain(
      'orion volume move app/shop NODE',
    );
    it.world.kill('n3');
    await it.pass(16);
    expect(await orion(it, 'describe volume data')).toContain(
      `orion volume failover ${together ? 'app/shop' : 'data'}`,
    );
    expect(await orion(it, 'volume failover app/shop --yes')).toMatch(
      /data failed over[^]*uploads failed over/,
    );
    expect(nodesOf()).not.toContain('n3');
  },
);

test('an app without volumes says what applies instead', async () => {
  const it = await running({ services: { web: {} } });
  expect((await it.orion('volume', 'failover', 'app/shop')).stderr).toMatch(/no volumes.*starts on another/);
});
