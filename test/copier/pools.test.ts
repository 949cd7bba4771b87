// What mergerfs hides: syncs that it drops, renames that reach only some branches, and branches that fail.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { findPoolWarning, markBranches, partsOf } from '../../agent/file-systems/branch-marks.ts';
import { link, rename, syncDirectory, syncFileSystem } from '../../agent/file-systems/operations.ts';
import { findBranches } from '../../agent/file-systems/pools.ts';
import { hasReflinks, traitsOf } from '../../agent/file-systems/traits.ts';
import { mountsWithin } from '../../agent/mounts/mount-points.ts';
import { findDamageIn } from '../../agent/volumes/copier/seals.ts';
import { Tree } from '../../agent/volumes/copier/tree.ts';
import { Work } from '../../agent/volumes/copier/work.ts';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { createIdentity, findIdentity } from '../../agent/volumes/places/identity.ts';
import { giveUpBranches, isInDoubt } from '../../agent/volumes/places/lost-branches.ts';
import { Place } from '../../agent/volumes/places/place.ts';
import { stampOf, observeDirectories } from '../../agent/volumes/places/sights.ts';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import {
  canMount,
  fileSystems,
  mountDisk,
  mountMemory,
  mountPool,
  stopFileSystem,
  unmount,
} from './disks.ts';
import { differences, Rig, stampsOf, watchLookups } from './rig.ts';

const run = (command: string, ...args: string[]): void => void execFileSync(command, args, { stdio: 'pipe' });

function put(...parts: string[]): void {
  fs.mkdirSync(dirname(join(...parts)), { recursive: true });
  fs.writeFileSync(join(...parts), 'photo');
}

interface Pool {
  readonly path: string;
  readonly root: string;
  readonly branches: readonly [string, string, string];
}

/** A pool in memory, with a place on its first branch. */
function newPool(policy: string): Pool {
  const branches = [mountMemory('size=16m'), mountMemory('size=16m'), mountMemory('size=16m')] as const;
  const path = join(mountMemory('size=1m'), 'pool');
  mountPool(branches, path, policy);
  onTestFinished(() => unmount(path));
  fs.mkdirSync(join(branches[0], 'place'));
  createIdentity(join(path, 'place'));
  return { path, root: join(path, 'place'), branches };
}

const setBranches = ({ path }: Pool, change: string): void =>
  run('setfattr', '-n', 'user.mergerfs.branches', '-v', change, join(path, '.mergerfs'));

/** As snapraid does it: each file of the place is a new one, and `lost` is absent. */
function rebuild(branch: string, lost: string): void {
  fs.renameSync(join(branch, 'place'), join(branch, 'old'));
  run('cp', '-a', join(branch, 'old'), join(branch, 'place'));
  fs.rmSync(join(branch, lost));
}

describe.each(fileSystems)('on %s', (type) => {
  test.skipIf(!canMount(type))('a power cut keeps what was synced, and loses the write cache', async () => {
    const disk = mountDisk(type);
    const at = (name: string): string => join(disk.path, name);
    const names = Array.from({ length: 20 }, (_, number) => `photo-${number}`);
    for (const name of names) put(at('before'), name);
    fs.writeFileSync(at('block'), Buffer.alloc(4_096, 'old'));
    await syncFileSystem(disk.path);
    disk.cutPower();
    expect(names.filter((name) => fs.readFileSync(at(`before/${name}`), 'utf8') !== 'photo')).toEqual([]);

    rename(at('before'), at('after'));
    syncDirectory(disk.path);
    // It has reached the device when dd ends.
    const block = [...disk.branches, disk.path].map((one) => join(one, 'block')).find(fs.existsSync);
    run('dd', 'if=/dev/zero', `of=${block}`, 'bs=4096', 'count=1', 'oflag=direct', 'conv=notrunc');
    disk.cutPower();
    expect([fs.existsSync(at('before')), fs.readdirSync(at('after')).length]).toEqual([false, 20]);
    expect(fs.readFileSync(at('block'), 'utf8').slice(0, 3)).toBe('old');
  });

  test.skipIf(!canMount(type))('its traits are found once', () => {
    const { path, branches } = mountDisk(type);
    const isPool = type === 'mergerfs';
    expect(traitsOf(path)).toMatchObject({
      passesSyncs: !isPool,
      reportsChanges: !isPool,
      holdsOverlays: !isPool,
      hasSubvolumes: type === 'btrfs',
      branches: isPool ? branches : undefined,
    });
    const scratches = ['first', 'second'].map((name) => fs.mkdtempSync(join(path, name)));
    expect(new Set(scratches.map(hasReflinks))).toEqual(new Set([type === 'xfs' || type === 'btrfs']));
    expect(fs.readdirSync(scratches[1] ?? '')).toEqual([]);
  });
});

describe.skipIf(!canMount('mergerfs'))('a pool', () => {
  test('reveals its branches through a bind mount, and without getfattr', () => {
    const { root, branches } = newPool('ff');
    const other = mountMemory('size=1m');
    fs.mkdirSync(join(other, 'bound'));
    run('mount', '--bind', root, join(other, 'bound'));
    put(branches[1], 'place/photo');
    findIdentity(join(other, 'bound'));
    expect(fs.readdirSync(join(branches[1], 'place'))).toEqual(['.branches', '.place.json', 'photo']);

    fs.symlinkSync('/usr/bin/perl', join(other, 'perl'));
    vi.stubEnv('PATH', other);
    const found = findBranches(root);
    fs.rmSync(join(other, 'perl'));
    const hidden = findBranches(root);
    vi.unstubAllEnvs();
    expect([found, hidden]).toEqual([branches, []]);
  });

  test('that keeps paths on their branches renames and links files on all of them', () => {
    const { root, branches } = newPool('epff');
    fs.mkdirSync(join(root, 'kept'));
    fs.mkdirSync(join(root, 'links'));
    for (const [position, branch] of branches.entries()) put(branch, `place/data/${position}`);
    findIdentity(root);
    rename(join(root, 'data'), join(root, 'kept/data'));
    expect(fs.readdirSync(join(root, 'kept/data'))).toEqual(['0', '1', '2']);
    link(join(root, 'kept/data/2'), join(root, 'links/2'));
    expect(fs.statSync(join(branches[2], 'place/links/2')).nlink).toBe(2);
  });

  test('finishes a rename that reached only some branches before a power cut', async () => {
    const disk = mountDisk('mergerfs');
    const { path, branches } = disk;
    createIdentity(path);
    for (const [position, branch] of branches.entries()) put(branch, `staged/data/${position}`);
    findIdentity(path);
    await syncFileSystem(path);
    const last = join(branches[2] ?? '', 'staged');
    run('chattr', '+i', last);
    expect(() => rename(join(path, 'staged/data'), join(path, 'data'))).toThrow(/EPERM/);
    run('chattr', '-i', last);
    await syncFileSystem(path);
    disk.cutPower();
    expect(fs.readdirSync(join(path, 'data'))).toEqual(['0', '1']);
    findIdentity(path);
    disk.cutPower();
    expect(fs.readdirSync(join(path, 'data'))).toEqual(['0', '1', '2']);
  });

  test('has a gap while a branch with files is dead or absent, and is not written to at rest', () => {
    const disk = mountDisk('mergerfs');
    const root = join(disk.path, 'place');
    const [first = '', second = '', unused = ''] = disk.branches;
    for (const branch of [first, second]) fs.mkdirSync(join(branch, 'place'));
    fs.writeFileSync(join(first, 'place/.place.json'), '{ "format": 1, "id": "id" }');
    run('sync', '-f', first, second);
    findIdentity(root);
    const stamps = disk.branches.map(stampsOf);
    expect([findIdentity(root).gap, findPoolWarning(root)]).toEqual([undefined, undefined]);
    expect([disk.branches.map(stampsOf), fs.readdirSync(unused)]).toEqual([stamps, ['lost+found']]);

    for (const branch of [first, second]) {
      stopFileSystem(branch);
      expect(findIdentity(root).gap).toBe(`its pool lacks the files in ${branch}/place`);
      expect(() => syncDirectory(root)).toThrow(branch);
      disk.cutPower();
      expect(findIdentity(root)).toEqual({ kind: 'identified', id: 'id', stamp: expect.any(String) });
    }
  });

  test('leaves no marks in the mount point of a branch that goes away while they are checked', () => {
    const { root, branches } = newPool('ff');
    put(branches[1], 'place/photo');
    const { id } = findIdentity(root) as { id: string };
    const parts = partsOf(root);
    run('mount', '-t', 'tmpfs', 'tmpfs', branches[1]);
    markBranches(root, id, parts);
    const left = fs.readdirSync(branches[1]);
    unmount(branches[1]);
    expect([left, findIdentity(root).gap]).toEqual([[], undefined]);
  });

  test('may lose a branch that has no files, or whose files were copied to another', () => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    put(branches[1], 'place/photo');
    findIdentity(root);
    setBranches(pool, `-${branches[1]}`);
    expect(findIdentity(root).gap).toMatch(/lacks/);
    run('cp', '-a', `${branches[1]}/.`, branches[0]);
    setBranches(pool, `-${branches[2]}`);
    setBranches(pool, '+>/absent');
    expect(findIdentity(root).gap).toBeUndefined();
    expect(findPoolWarning(root)).toMatch(/cannot read its branch \/absent/);
  });

  test('may lose a branch whose files were moved to another, unless it has got new ones', () => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    const [first, ...others] = branches;
    for (const branch of others) put(branch, 'place/album/photo');
    findIdentity(root);
    for (const branch of others) run('rsync', '-aI', '--remove-source-files', `${branch}/`, first);
    put(branches[2], 'place/album/new');
    expect([findIdentity(root).gap, findPoolWarning(root)]).toEqual([undefined, undefined]);
    setBranches(pool, `-${branches[1]}`);
    expect(findIdentity(root).gap).toBeUndefined();
    setBranches(pool, `-${branches[2]}`);
    expect(findIdentity(root).gap).toMatch(/lacks/);
  });

  test('notices the loss of a branch that has stayed in it after its files were copied', () => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    put(branches[1], 'place/photo');
    findIdentity(root);
    run('cp', '-a', `${branches[1]}/.`, branches[0]);
    put(branches[1], 'place/newer');
    findIdentity(root);
    setBranches(pool, `-${branches[1]}`);
    expect(findIdentity(root).gap).toBe(`its pool lacks the files in ${branches[1]}/place`);
  });

  test('that lists a branch twice marks it once', () => {
    const pool = newPool('ff');
    fs.mkdirSync(join(pool.branches[2], 'again'));
    run('mount', '--bind', pool.branches[0], join(pool.branches[2], 'again'));
    setBranches(pool, `+>${pool.branches[2]}/again`);
    findIdentity(pool.root);
    findIdentity(pool.root);
    expect(fs.readdirSync(join(pool.branches[0], 'place/.branches'))).toHaveLength(2);
  });

  test('marks a new branch while another is full', () => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    findIdentity(root);
    expect(() => fs.writeFileSync(join(branches[0], 'filler'), Buffer.alloc(17 << 20))).toThrow(/ENOSPC/);
    for (const branch of branches.slice(1)) put(branch, 'place/photo');
    findIdentity(root);
    setBranches(pool, `-${branches[2]}`);
    expect(findIdentity(root).gap).toMatch(/lacks/);
  });

  test('syncs all disks if a branch is itself on FUSE', async () => {
    const [inner, memory] = [newPool('ff'), mountMemory('size=1m')];
    const path = join(memory, 'outer');
    mountPool([inner.path], path, 'ff');
    onTestFinished(() => unmount(path));
    fs.writeFileSync(join(memory, 'sync'), `#!/bin/sh\necho "($*)" >> ${memory}/calls`, { mode: 0o700 });
    vi.stubEnv('PATH', `${memory}:${process.env['PATH']}`);
    await syncFileSystem(path).finally(() => vi.unstubAllEnvs());
    expect(fs.readFileSync(join(memory, 'calls'), 'utf8')).toBe(`(-f ${path})\n()\n`);
  });

  test('names the outdated branch, also if it shows the former identity on that', () => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    findIdentity(root);
    setBranches(pool, `-${branches[0]}`);
    fs.mkdirSync(join(branches[1], 'place'));
    createIdentity(root);
    const agentDirectory = mountMemory('size=1m');
    const place = new Place({ name: 'default', root, agentDirectory, awaitsOrders: () => false });
    expect(place.problem).toBeUndefined();
    setBranches(pool, `+<${branches[0]}`);
    place.onOrders();
    expect(place.problem?.message).toContain(`outdated files in ${branches[0]}/place`);
  });

  test('that gives a branch up leaves the volumes of other disks alone, which keep the stamps of 0.4.0', () => {
    const { root } = newPool('ff');
    const volume = join(mountMemory('size=1m'), 'db');
    put(volume, 'data/photo');
    fs.writeFileSync(join(volume, 'volume.json'), JSON.stringify({ format: 1, uid: 'uid', epoch: 1 }));
    fs.symlinkSync(volume, join(root, 'db'));
    giveUpBranches(root, undefined);
    expect(fs.readdirSync(volume)).toEqual(['data', 'volume.json']);
    expect(JSON.parse(stampOf(observeDirectories(volume, new Set()).sights))).toEqual([
      ['data', expect.any(String), false],
    ]);
  });

  test('that gives a branch up no longer trusts kept data without checksums', async () => {
    const { root } = newPool('ff');
    const kept = join(root, '.kept/before');
    put(kept, 'data/photo');
    expect(await findDamageIn(kept, {})).toBeUndefined();
    giveUpBranches(root, undefined);
    expect(await findDamageIn(kept, {})).toContain('may lack files');
  });

  test('lets no copy lose the files that a branch cannot read', async () => {
    const { root, branches } = newPool('ff');
    const rig = new Rig(mountMemory('size=16m'));
    const [volume, holder] = [{ ...rig.volume('db'), data: join(root, 'data') }, await rig.holder()];
    put(branches[0], 'place/data/album/one');
    const album = join(branches[1], 'place/data/album');
    mountDisk('xfs', album);
    put(album, 'two');
    await rig.push([volume], [holder]);
    stopFileSystem(album);
    expect(fs.readdirSync(join(volume.data, 'album'))).toEqual(['one']);
    await expect(rig.push([volume], [holder])).rejects.toThrow(`the branch ${branches[1]} of the pool fails`);
    expect(fs.readdirSync(join(holder.dataOf(volume), 'album'))).toEqual(['one', 'two']);
  });

  test.each(['ff', 'ff,xattr=nosys'])('keeps a share inside a branch from a removal, with %s', (policy) => {
    const { root, branches } = newPool(policy);
    const share = mountMemory('size=1m');
    put(share, 'photo');
    put(branches[0], 'place/volume/other/file');
    fs.mkdirSync(join(branches[1], 'place/volume/my share'), { recursive: true });
    run('mount', '--bind', share, join(branches[1], 'place/volume/my share'));
    const deleted = join(root, 'deleted');
    rename(join(root, 'volume'), deleted);
    expect(removeTreeSync(deleted)).toEqual([join(deleted, 'my share')]);
    expect([fs.readdirSync(share), fs.readdirSync(deleted)]).toEqual([['photo'], ['my share']]);
    expect(mountsWithin(deleted)).toEqual([join(deleted, 'my share')]);
  });

  test('takes no mount elsewhere for one inside a branch', () => {
    const { path, root } = newPool('ff');
    const elsewhere = join(mountMemory('size=1m'), 'place');
    fs.mkdirSync(elsewhere);
    run('mount', '-t', 'tmpfs', 'tmpfs', elsewhere);
    expect([mountsWithin(path), removeTreeSync(root), fs.existsSync(root)]).toEqual([[path], [], false]);
  });

  test.each(['/album', '/album/two'])('fails a walk if a branch is away only at %s', async (moment) => {
    const { root, branches } = newPool('ff,cache.attr=0,cache.entry=0');
    for (const name of ['album/one', 'last']) put(branches[0], 'place/data', name);
    put(branches[1], 'place/data/album/two');
    findIdentity(root);
    const [part, away] = [join(branches[1], 'place'), join(branches[1], 'away')];
    onTestFinished(
      watchLookups((path) => {
        if (path === moment) fs.renameSync(part, away);
        else if (fs.existsSync(away)) fs.renameSync(away, part);
      }),
    );
    const walk = Tree.with(join(root, 'data'), async (tree) => [...tree.walk(new Set(), new Work(root, {}))]);
    await expect(walk).rejects.toThrow(`its pool lacks the files in ${part}`);
  });

  test.each(['.staged', '.scratch'])('that gives a branch up holds back the data from %s', (area) => {
    const { path } = newPool('ff');
    const [root, directories] = [join(path, 'volumes'), new VolumeDirectories(path)];
    put(root, area, 'restored/data/photo');
    giveUpBranches(root, undefined);
    directories.install('db', join(root, area, 'restored'), { format: 1, uid: 'uid', epoch: 4 });
    expect([4, 5].map((epoch) => isInDoubt(directories.pathOf('db'), epoch))).toEqual([true, false]);
  });

  test.each([
    ['was rebuilt', 'damage'],
    ['was lost before it had marks', 'spare'],
  ])('has the files of a branch that %s kept by each holder, once', async (_, cause) => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    const rig = new Rig(mountMemory('size=16m'));
    const volume = { ...rig.volume('db'), data: join(root, 'data') };
    const holders = [await rig.holder('early'), await rig.holder('late')];
    put(branches[0], 'place/data/old');
    put(branches[1], 'place/data/newest');
    if (cause === 'damage') findIdentity(root);
    await rig.push([volume], holders);
    if (cause === 'damage') rebuild(branches[1], 'place/data/newest');
    else setBranches(pool, `-${branches[1]}`);
    for (const [round, reached] of [holders.slice(0, 1), holders, holders].entries()) {
      expect(findIdentity(root).gap).toBeUndefined();
      rig.sender = rig.newSender();
      await rig.push([volume], reached);
      put(branches[2], `place/data/later-${round}`); // A further branch is no reason to keep anything.
    }
    for (const holder of holders)
      expect(holder.kept().map((one) => [one.cause, fs.readdirSync(one.data)])).toEqual([
        [cause, ['newest', 'old']],
      ]);
  });

  test('has a copy repaired whose branch was rebuilt without a file', async () => {
    const { root, branches } = newPool('ff,cache.attr=0,cache.entry=0');
    findIdentity(root);
    const rig = new Rig(mountMemory('size=16m'));
    const volume = rig.volume('db', { old: '1', newest: '2' });
    const holder = await rig.holder('holder', join(root, '.copies'));
    await rig.push([volume], [holder]);
    await holder.restart();
    const stamps = stampsOf(branches[0]);
    await holder.restart();
    expect([holder.numbers(), stampsOf(branches[0])]).toEqual([[1], stamps]);
    rebuild(branches[0], 'place/.copies/db-uid/data/newest');
    await holder.restart();
    expect(holder.numbers()).toEqual([]);
    await rig.push([volume], [holder]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
  });

  test('hides no write through another name of a file', async () => {
    const { root } = newPool('ff,cache.attr=3600,cache.entry=3600');
    const rig = new Rig(mountMemory('size=16m'));
    const [volume, holder] = [{ ...rig.volume('db'), data: join(root, 'data') }, await rig.holder()];
    put(volume.data, 'first');
    fs.linkSync(join(volume.data, 'first'), join(volume.data, 'second'));
    await rig.push([volume], [holder]);
    fs.appendFileSync(join(volume.data, 'second'), ' and more');
    await rig.push([volume], [holder]);
    expect(fs.readFileSync(join(holder.dataOf(volume), 'first'), 'utf8')).toBe('photo and more');
  });

  test('that gives a branch up keeps the copies that are whole, and has the others repaired', async () => {
    const pool = newPool('ff');
    const { root, branches } = pool;
    const rig = new Rig(mountMemory('size=16m'));
    const volumes = ['spread', 'whole'].map((name) => rig.volume(name, { one: '1', two: '2' }));
    const holder = await rig.holder('holder', join(root, '.copies'));
    for (const volume of volumes) await rig.push([volume], [holder]);
    const file = 'place/.copies/spread-uid/data/two';
    put(branches[1], file);
    run('mv', join(branches[0], file), join(branches[1], file));
    findIdentity(root);

    setBranches(pool, `-${branches[1]}`);
    giveUpBranches(root, undefined);
    expect(findIdentity(root).gap).toBeUndefined();
    await holder.restart();
    expect(holder.copies.list().map(({ name }) => name)).toEqual(['whole']);
    for (const volume of volumes) await rig.push([volume], [holder]);
    expect(volumes.flatMap((volume) => differences(volume.data, holder.dataOf(volume)))).toEqual([]);

    setBranches(pool, `+<${branches[1]}`);
    expect(findIdentity(root).gap).toMatch(/outdated files .* move that directory away/);
    fs.renameSync(join(branches[1], 'place'), join(branches[1], 'old'));
    expect(findIdentity(root).gap).toBeUndefined();
  });
});
