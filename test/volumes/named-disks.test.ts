// A group whose volumes are on two file systems, with real agents and mounts. It needs root.

import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { readLock } from '../../agent/lock.ts';
import { diskProblem, mountProblem } from '../../agent/mounts/guard.ts';
import { commandAs, resolveUsers } from '../../agent/users/users.ts';
import { Copies } from '../../agent/volumes/copier/copies.ts';
import { Journal } from '../../agent/volumes/copier/journal.ts';
import { entriesIn } from '../../agent/volumes/directories.ts';
import { keptIn } from '../../agent/volumes/layout.ts';
import { withVolumePaths } from '../../agent/volumes/paths.ts';
import { readDiskRecords } from '../../agent/volumes/places/disk-records.ts';
import { NamedDisks } from '../../agent/volumes/places/named-disks.ts';
import { present } from '../../src/lib/assert.ts';
import { MiB } from '../../src/lib/limits.ts';
import type { Node } from '../../src/model/objects.ts';
import { isAppId } from '../../src/model/services/app-users.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { VolumeOrders } from '../../src/protocol/agent/volume-orders.ts';
import { orion } from '../cli/terminal.ts';
import { isRoot, Rig, TestHolder } from '../copier/rig.ts';
import { mainFile } from '../e2e/program.ts';
import { whyNoNamespaces } from '../hosts/namespace.ts';
import { journey } from '../journey.ts';
import { madeDirectory } from '../made-directory.ts';
import { systemRestic } from './backup-tools.ts';
import { notesService, VolumeRig } from './rig.ts';

let rig: VolumeRig;
let base: string;
const mounted: string[] = [];

const pathOf = (node: string): string => join(base, node);
const rootOf = (node: string): string => join(pathOf(node), 'orion-volumes');
const unmount = (node: string): void => void execFileSync('umount', ['--lazy', pathOf(node)]);

/** The disk keeps its files while it is not mounted. */
function mount(node: string): void {
  const disk = `${pathOf(node)}.disk`;
  if (!fs.existsSync(disk)) {
    for (const path of [disk, pathOf(node)]) fs.mkdirSync(path);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'tmpfs', disk]);
    mounted.push(disk, pathOf(node));
  }
  execFileSync('mount', ['--bind', disk, pathOf(node)]);
}

beforeAll(() => void (base = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'orion-named-disks-')))));
afterAll(() => {
  for (const path of mounted.toReversed()) spawnSync('umount', ['--lazy', path]);
  fs.rmSync(base, { recursive: true, force: true });
});

const succeeds = (...args: string[]): Promise<void> => rig.succeeds(...args);

async function roles(): Promise<{ owner: string; holder: string }> {
  await rig.untilCopied('db');
  const { node = '', copies = [] } = (await rig.untilCopied('photos')).status;
  return { owner: node, holder: copies[0]?.node ?? '' };
}

const untilDisk = (node: string, kind: string | undefined): Promise<unknown> =>
  rig.cluster.until(`the disk of ${node} is ${kind ?? 'present'}`, async () => {
    const place = placeOf((await rig.cluster.get<Node>(`/api/nodes/${node}`)).body, 'hdd');
    return place !== undefined && place.problem?.kind === kind;
  });

async function deploy(version: string, disks: Record<string, string> = { photos: 'hdd' }): Promise<void> {
  const service = notesService('photos', { mounts: [{ volume: 'photos' }, { volume: 'db' }] });
  const volumes = ['photos', 'db'].map((name) => ({ name, disk: disks[name] }));
  await rig.apply('photos', [{ ...service, env: { ...service.env, VERSION: version } }], {
    volumes,
    together: true,
  });
  await rig.cluster.until(`version ${version} runs`, async () =>
    (await rig.cluster.running('photos')).some(({ spec }) => spec.workload.env['VERSION'] === version),
  );
}

const keptOn = (node: string): ReturnType<typeof keptIn> => keptIn(join(rootOf(node), '.kept'));
const inodeOf = (...path: string[]): number => fs.statSync(join(...path, 'data/library')).ino;
const copyOn = async (node: string): Promise<string> =>
  join(rootOf(node), '.copies', (await rig.volume('photos')).metadata.uid);

const deployFilms = (volume: object = {}, sections: object = {}): Promise<void> =>
  rig.apply('films', [notesService('films')], {
    volumes: [{ name: 'films', disk: 'hdd', ...volume }],
    ...sections,
  });

/** The service, the disk of its node and that of its holder have only this note. */
async function expectFilms(note: string): Promise<void> {
  expect(await rig.notes('films')).toEqual([note]);
  const { metadata, status } = await rig.untilCopied('films');
  const copy = join(rootOf(status.copies?.[0]?.node ?? ''), '.copies', metadata.uid);
  for (const home of [join(rootOf(status.node ?? ''), 'films'), copy])
    expect(fs.readFileSync(join(home, 'data/notes'), 'utf8')).toBe(`${note}\n`);
}

async function replaceDisk(node: string): Promise<void> {
  unmount(node);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'tmpfs', pathOf(node)]);
  await untilDisk(node, 'missing');
  expect(fs.readdirSync(pathOf(node))).toEqual([]);
  await succeeds('node', 'disk', 'accept', node, 'hdd', '--yes');
  await untilDisk(node, undefined);
}

const nobody = isRoot ? resolveUsers({ runAs: 'nobody' }).workloads : undefined;
const asUser = { uid: nobody?.uid, gid: nobody?.gid, cwd: '/' };
/** Of the services. An agent refuses one who cannot read its programs, or can write them. */
const user = [process.execPath, mainFile].every(
  (file) => spawnSync('test', ['-r', file, '-a', '!', '-w', file], asUser).status === 0,
)
  ? nobody
  : undefined;

describe.skipIf(!isRoot)('in a cluster', () => {
  beforeAll(async () => {
    rig = await VolumeRig.start({
      agentArgs: user === undefined ? [] : ['--run-as', 'nobody'],
      prepare: ({ directory }) => {
        for (const path of [base, directory]) fs.chmodSync(path, 0o755);
      },
    });
  });
  afterAll(() => rig.stop());

  journey('a group spans two disks', (step) => {
    step('each volume and its copy are created on their disk', async () => {
      for (const { id } of rig.cluster.agents) {
        mount(id);
        await succeeds('node', 'disk', 'add', id, 'hdd', pathOf(id));
        await untilDisk(id, undefined);
      }
      await deploy('1');
      await rig.apply('other', [notesService('other')]);
      await rig.addNote('photos', 'one');
      const { owner, holder } = await roles();
      fs.writeFileSync(join(rig.dataOf('db', owner), 'rows'), 'row');
      await succeeds('volume', 'copy', 'photos');
      for (const home of [join(rootOf(owner), 'photos'), await copyOn(holder)])
        expect(fs.readFileSync(join(home, 'data/notes'), 'utf8')).toBe('one\n');
      expect(entriesIn(join(rootOf(holder), '.copies'))).toHaveLength(1);
      expect((await rig.volume('photos')).status.disk).toBe('hdd');
      expect((await rig.volume('db')).status.disk).toBeUndefined();
    });

    step('a rollout keeps a small volume on its own disk', async () => {
      await deploy('2');
      expect(keptOn((await roles()).owner)).toMatchObject([{ name: 'photos', isThin: false }]);
    });

    step('a rollout keeps a library as thin data', async () => {
      const { owner, holder } = await roles();
      fs.writeFileSync(join(rig.dataOf('photos', owner), 'library'), randomBytes(70 * MiB));
      await deploy('3');
      await rig.addNote('photos', 'undone');
      await succeeds('volume', 'copy', 'photos');
      expect(keptOn(holder)).toMatchObject([{ name: 'photos', isThin: true }]);
    });

    step('single files come out of thin data, whether it has saved or shares them', async () => {
      const { owner, holder } = await roles();
      const [photos, at] = [rig.client.volume('photos'), keptOn(holder)[0]?.id ?? ''];
      expect((await photos.files({ at })).files).toMatchObject([
        { name: 'library' },
        { name: 'notes', sizeBytes: 4 },
      ]);
      const library = await buffer(photos.download({ at, path: 'library' }));
      expect(library.equals(fs.readFileSync(join(rig.dataOf('photos', owner), 'library')))).toBe(true);
      expect(await photos.restorePath({ at, path: 'library' })).toEqual({ files: 0 });
      const { kept = '' } = await photos.restorePath({ at, path: 'notes' });
      expect(await rig.addNote('photos', 'undone')).toEqual(['one', 'undone']);
      await photos.forget(kept);
    });

    step('a restore of thin data turns the copy back', async () => {
      const { holder } = await roles();
      const inode = inodeOf(await copyOn(holder));
      await succeeds('volume', 'restore', 'app/photos', '--at', keptOn(holder)[0]?.id ?? '', '--yes');
      expect(await rig.notes('photos')).toEqual(['one']);
      expect(inodeOf(rootOf(holder), 'photos')).toBe(inode);
    });

    step('a move turns the directory into the copy, and ends a download', async () => {
      const { owner, holder } = await roles();
      const inode = inodeOf(rootOf(owner), 'photos');
      await rig.addNote('photos', 'two');
      const download = rig.client.volume('photos').download({ path: 'library' });
      await download.next();
      await rig.client.volume('photos').move(holder);
      await expect(buffer(download)).rejects.toThrow('is incomplete');
      expect(await rig.notes('photos')).toEqual(['one', 'two']);
      expect(await roles()).toEqual({ owner: holder, holder: owner });
      expect(inodeOf(await copyOn(owner))).toBe(inode);
    });

    step('a node that returns after a failover reuses its files', async () => {
      const { owner, holder } = await roles();
      const inode = inodeOf(rootOf(owner), 'photos');
      await rig.pullPlug(owner);
      await rig.untilDown(owner);
      await succeeds('volume', 'failover', 'photos', '--yes');
      expect(await rig.notes('photos')).toEqual(['one', 'two']);
      rig.agent(owner).start();
      expect(await roles()).toEqual({ owner: holder, holder: owner });
      expect(inodeOf(await copyOn(owner))).toBe(inode);
      expect(fs.readFileSync(join(rig.dataOf('db', holder), 'rows'), 'utf8')).toBe('row');
    });

    step('disks that are unmounted stop only their group, until they are back', async () => {
      const nodes = Object.values(await roles());
      for (const node of nodes) unmount(node);
      for (const node of nodes) await untilDisk(node, 'missing');
      await rig.cluster.until(
        'it has stopped',
        async () => (await rig.cluster.running('photos')).length === 0,
      );
      await rig.addNote('other', 'goes on');
      await succeeds('volume', 'copy', 'other');
      expect(nodes.flatMap((node) => fs.readdirSync(pathOf(node)))).toEqual([]);
      for (const node of nodes) mount(node);
      expect(await rig.addNote('photos', 'three')).toEqual(['one', 'two', 'three']);
      await roles();
      await succeeds('volume', 'verify', 'photos');
    });

    step('a disk that turns read-only sends a last copy', async () => {
      const { owner, holder } = await roles();
      const remount = (mode: string): boolean =>
        spawnSync('mount', ['-o', `remount,${mode}`, `${pathOf(owner)}.disk`]).status === 0;
      fs.writeFileSync(join(rig.dataOf('photos', owner), 'last'), '');
      await rig.cluster.until('the disk is read-only', () => remount('ro'));
      await untilDisk(owner, 'failing');
      await rig.cluster.until('the holder has the last write', async () =>
        fs.existsSync(join(await copyOn(holder), 'data/last')),
      );
      remount('rw');
      await untilDisk(owner, undefined);
      expect(await rig.notes('photos')).toEqual(['one', 'two', 'three']);
    });

    step('a changed disk moves no data, but a restore uses it', async () => {
      const { holder } = await roles();
      await deploy('4', { db: 'hdd' });
      await rig.addNote('photos', 'undone');
      await succeeds('volume', 'copy', 'photos');
      expect((await rig.volume('photos')).status.disk).toBe('hdd');
      await succeeds('volume', 'restore', 'app/photos', '--at', keptOn(holder)[0]?.id ?? '', '--yes');
      expect(await rig.notes('photos')).toEqual(['one', 'two', 'three']);
      await roles();
      expect((await rig.volume('photos')).status.disk).toBeUndefined();
      await succeeds('volume', 'verify', 'photos');
    });

    step('a deletion waits for the disk', async () => {
      const { owner, holder } = await roles();
      unmount(holder);
      await untilDisk(holder, 'missing');
      await succeeds('delete', 'app', 'photos', '--yes');
      for (const name of ['photos', 'db']) await succeeds('delete', 'volume', name, '--yes');
      await rig.cluster.until('the owner has removed its data', () => keptOn(owner).length === 0);
      mount(holder);
      await rig.cluster.until('the holder has removed its data', () =>
        ['.kept', '.copies'].every((area) => entriesIn(join(rootOf(holder), area)).length === 0),
      );
    });

    step.for(['readonly', 'developer'])('the role %s may not add, remove or accept a disk', async (role) => {
      const token = (await rig.cli('token', 'create', '--name', role, '--role', role)).stdout.trim();
      unmount('node-1');
      await untilDisk('node-1', 'missing');
      for (const args of [
        ['add', 'node-1', 'more', pathOf('more')],
        ['rm', 'node-1', 'hdd'],
        ['accept', 'node-1', 'hdd', '--yes'],
      ]) {
        const { exitCode, stderr } = await orion(['node', 'disk', ...args], {
          ...rig.env,
          ORION_TOKEN: token,
        });
        expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining('admin')]);
      }
      mount('node-1');
      await untilDisk('node-1', undefined);
    });

    step('an import goes to the disk of its volume', async () => {
      await deployFilms();
      await rig.addNote('films', 'replaced');
      const { node = '' } = (await rig.untilCopied('films')).status;
      const source = join(pathOf(node), 'old-films');
      fs.mkdirSync(source);
      fs.writeFileSync(join(source, 'notes'), 'imported\n');
      if (user !== undefined) execFileSync('chown', ['-R', `${user.uid}:${user.gid}`, source]);
      const importing = (path: string): Promise<void> =>
        succeeds('volume', 'import', 'films', '--from', `${node}:${path}`);
      await expect(importing(pathOf(node))).rejects.toThrow('orion-volumes');
      await importing(source);
      await expectFilms('imported');
      expect(keptOn(node)).toMatchObject([{ name: 'films', reason: 'replaced' }]);
    });

    step('an import goes on while another disk is added', async () => {
      const { node = '' } = (await rig.volume('films')).status;
      const { dataDir } = rig.agent(node);
      const source = join(pathOf(node), 'old-films');
      const spare = pathOf('spare');
      mount('spare');
      const { pid } = present(readLock(join(dataDir, 'copier.json')), 'a copier runs');
      process.kill(pid, 'SIGSTOP'); // So that the import is in flight when the disk comes.
      const importing = succeeds('volume', 'import', 'films', '--from', `${node}:${source}`);
      await rig.cluster.until(
        'the import has begun',
        async () => (await rig.volume('films')).status.operation !== undefined,
      );
      await Promise.all([importing, succeeds('node', 'disk', 'add', node, 'spare', spare)]);
      await expectFilms('imported');
      await succeeds('node', 'disk', 'rm', node, 'spare');
    });

    step.skipIf(user === undefined)('a service of `--run-as` owns its files on the disk', async () => {
      const { node = '' } = (await rig.volume('films')).status;
      const [replica] = await rig.cluster.running('films');
      const { uid } = fs.statSync(`/proc/${replica?.status.pid}`);
      expect([isAppId(uid), fs.statSync(join(rootOf(node), 'films/data')).uid]).toEqual([true, uid]);
      const asApp = { uid, gid: uid, groups: [user?.gid ?? uid] };
      const canList = (path: string): boolean =>
        spawnSync('/usr/bin/env', commandAs(asApp, ['ls', join(rootOf(node), path)])).status === 0;
      expect(['films/data', '.', '.kept', '.copies'].filter(canList)).toEqual(['films/data']);
    });

    step.skipIf(systemRestic === undefined)('a backup from the disk is restored to the disk', async () => {
      fs.mkdirSync(pathOf('nas'));
      await rig.client.putSecret('restic-key', 'password');
      await deployFilms(
        { backup: { to: 'nas', schedule: '0 0 29 2 *' } },
        {
          backupTargets: [{ name: 'nas', repository: madeDirectory(pathOf('nas')), password: 'restic-key' }],
        },
      );
      await succeeds('volume', 'backup', 'films');
      await rig.addNote('films', 'undone');
      await succeeds('volume', 'restore', 'films', '--yes');
      await expectFilms('imported');
      if (whyNoNamespaces === undefined) await succeeds('volume', 'test', 'films');
    });

    step('a replaced disk of a holder is accepted, and gets a new copy', async () => {
      await replaceDisk((await rig.volume('films')).status.holders?.[0] ?? '');
      await expectFilms('imported');
    });

    step('after a replaced disk of the owner, the volume waits for a failover', async () => {
      const { node = '' } = (await rig.volume('films')).status;
      await replaceDisk(node);
      await rig.cluster.until(
        'it has stopped',
        async () => (await rig.cluster.running('films')).length === 0,
      );
      expect(fs.existsSync(join(rootOf(node), 'films'))).toBe(false);
      await succeeds('volume', 'failover', 'films', '--yes');
      await expectFilms('imported');
    });

    step('a disk is removed only once it has no data, and can be added again', async () => {
      const nodes = rig.cluster.agents.map(({ id }) => id);
      for (const node of nodes)
        await expect(succeeds('node', 'disk', 'rm', node, 'hdd')).rejects.toThrow('films');
      await succeeds('delete', 'service', 'films');
      await succeeds('delete', 'volume', 'films', '--yes');
      for (const node of nodes) {
        await succeeds('node', 'disk', 'rm', node, 'hdd');
        await rig.cluster.until(
          'the agent has forgotten it',
          () => readDiskRecords(rig.agent(node).dataDir).length === 0,
        );
        await succeeds('node', 'disk', 'add', node, 'hdd', pathOf(node));
        await untilDisk(node, undefined);
      }
    });
  });
});

test.skipIf(!isRoot).each([
  ['commit', 'old', 1],
  ['apply', 'new', 2],
  ['releaseKept', 'new', 2],
] as const)(
  'a crash at %s leaves the %s generation on both disks, also if one is absent at the restart',
  async (method, content, number) => {
    const engine = new Rig();
    onTestFinished(() => engine.remove());
    mount(method);
    const main = { disk: undefined, directory: engine.place(), kept: engine.place() };
    const hdd = {
      disk: 'hdd',
      directory: join(pathOf(method), 'copies'),
      kept: join(pathOf(method), 'kept'),
    };
    const open = (...absent: string[]): Promise<Copies> =>
      Copies.open({
        directory: main.directory,
        reserveBytes: 0,
        shelves: {
          main,
          absent,
          others: () => (absent.length > 0 ? [] : [hdd]),
          of: (uid) => (uid === 'photos-uid' ? hdd : main),
        },
      });
    const holder = new TestHolder('holder', main.directory, await open());
    const volumes = ['db', 'photos'].map((name) => engine.volume(name, { file: 'old' }));
    await engine.push(volumes, [holder]);
    for (const { data } of volumes) fs.writeFileSync(join(data, 'file'), 'new');
    const crashes = ([method, 'remove'] as const).map((name) =>
      vi.spyOn(Journal.prototype, name).mockImplementation(() => {
        throw new Error('crash');
      }),
    );
    await expect(engine.push(volumes, [holder])).rejects.toThrow('crash');
    for (const crash of crashes) crash.mockRestore();

    unmount(method);
    expect((await open('hdd')).list()).toMatchObject([{ name: 'db', generation: { number } }]);
    expect(fs.readdirSync(pathOf(method))).toEqual([]);
    mount(method);
    const { copies } = await (await open()).pin(volumes.map(({ uid }) => uid));
    for (const { data, generation } of copies)
      expect([fs.readFileSync(join(data, 'file'), 'utf8'), generation.number]).toEqual([content, number]);
    expect([main, hdd].flatMap(({ directory }) => fs.readdirSync(directory))).toEqual([
      'db-uid',
      'photos-uid',
    ]);
  },
);

/** Adds a disk to a new agent, whose directory is `agent` next to it. */
function add(prepare: (path: string) => unknown): {
  top: string;
  root: string;
  problem: string | undefined;
  disks: NamedDisks;
  orders: VolumeOrders;
} {
  const top = fs.mkdtempSync(join(base, 'node-'));
  const [directory, path] = [join(top, 'agent'), join(top, 'hdd')];
  fs.mkdirSync(join(directory, 'volumes'), { recursive: true });
  prepare(path);
  const orders: VolumeOrders = { groups: [], discard: [], disks: [{ name: 'hdd', path }] };
  const disks = new NamedDisks({ directory, nodeId: 'node', user: undefined, orders: () => orders });
  disks.onOrders();
  disks.review();
  return {
    top,
    root: join(path, 'orion-volumes'),
    problem: disks.places[0]?.problem?.message,
    disks,
    orders,
  };
}

test.each<[string, (path: string) => unknown]>([
  ['does not exist', () => {}],
  ['orion uses already', (path) => fs.symlinkSync('agent', path)],
  ['has files, but no identity', (path) => fs.mkdirSync(join(path, 'orion-volumes/db'), { recursive: true })],
  [
    'is a symbolic link',
    (path) => {
      fs.mkdirSync(path);
      fs.symlinkSync('.', join(path, 'orion-volumes'));
    },
  ],
])('a disk is refused: %s', (message, prepare) => {
  const { root, problem } = add(prepare);
  expect(problem).toContain(message);
  expect(fs.existsSync(join(root, '.place.json'))).toBe(false);
});

test('a disk that was removed before the copier had dropped its indexes can be added again', async () => {
  const { root, disks, orders } = add((path) => fs.mkdirSync(path));
  fs.mkdirSync(join(root, '.sending/db-uid'), { recursive: true, mode: 0o700 });
  fs.writeFileSync(join(root, '.sending/db-uid/sent.json'), '{}');
  for (const ordered of [[], orders.disks]) {
    await Promise.resolve(); // A place remembers its state until then.
    orders.disks = ordered;
    disks.review();
  }
  expect(disks.places.map(({ problem }) => problem)).toEqual([undefined]);
});

test('a developer reaches the root of a disk only through a volume', () => {
  const { top, root } = add((path) => fs.mkdirSync(join(path, 'media'), { recursive: true }));
  fs.mkdirSync(join(root, 'db/data'), { recursive: true });
  for (const link of ['link', 'agent/volumes/db']) fs.symlinkSync(join(root, 'db'), join(top, link));
  const replica = (workload: object): Assigned =>
    withVolumePaths(join(top, 'agent'), { workload, mountRules: { directories: [top] } } as Assigned);
  const mounting = (path: string): Assigned =>
    replica({ mounts: [{ source: join(top, path), target: '/data', readOnly: true }] });
  for (const path of ['hdd', 'hdd/orion-volumes', 'link'])
    expect(mountProblem(mounting(path), [root])).toContain('named disk');
  expect(diskProblem(mounting('link/new'), [root])).toContain('named disk');
  expect(mountProblem(mounting('hdd/media'), [root])).toBeUndefined();
  expect(mountProblem(replica({ volumes: [{ volume: 'db', target: '/data' }] }), [root])).toBeUndefined();
});
