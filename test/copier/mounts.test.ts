// Mounts inside the directories that orion removes or updates keep their files.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createDataDirectory } from '../../agent/volumes/copier/subvolumes.ts';
import { removalSteps, removeTree } from '../../src/platform/fs/remove-tree.ts';
import { canMount, mountDisk, mountMemory, unmount } from './disks.ts';
import { differences, Rig } from './rig.ts';

const bind = (from: string, to: string): void => void execFileSync('mount', ['--bind', from, to]);

/** A directory with the read-only directory `2019`, which has `photo`. */
function archiveIn(parent: string): string {
  const archive = fs.mkdtempSync(join(parent, 'archive-'));
  fs.mkdirSync(join(archive, '2019'), 0o500);
  fs.writeFileSync(join(archive, '2019/photo'), 'photo');
  return archive;
}

const isIntact = (archive: string): boolean =>
  fs.existsSync(join(archive, '2019/photo')) && (fs.statSync(join(archive, '2019')).mode & 0o777) === 0o500;

describe.skipIf(!canMount('btrfs'))('a removal', () => {
  test('takes subvolumes, and leaves each kind of mount with its parents', async () => {
    const { path } = mountDisk('btrfs');
    const tree = join(path, 'tree');
    const archives = [archiveIn(path), archiveIn(mountMemory('size=1m'))] as const;
    await createDataDirectory(tree);
    await createDataDirectory(join(tree, 'subvolume'));
    for (const name of ['a/same disk', 'other-disk']) fs.mkdirSync(join(tree, name), { recursive: true });
    for (const name of ['file', 'own', 'a/own', 'subvolume/own']) fs.writeFileSync(join(tree, name), '');
    bind(archives[0], join(tree, 'a/same disk'));
    bind(archives[1], join(tree, 'other-disk'));
    bind(join(archives[0], '2019/photo'), join(tree, 'file'));

    const points = ['a/same disk', 'file', 'other-disk'].map((name) => join(tree, name));
    expect((await removeTree(tree)).toSorted()).toEqual(points);
    for (const point of points) expect(await removeTree(point)).toEqual([point]);
    expect(archives.map(isIntact)).toEqual([true, true]);
    points.forEach(unmount);
    expect(fs.readdirSync(tree, { recursive: true, encoding: 'utf8' }).toSorted()).toEqual([
      'a',
      'a/same disk',
      'file',
      'other-disk',
    ]);
    expect([await removeTree(tree), fs.existsSync(tree)]).toEqual([[], false]);
  });

  test('leaves a mount that arrives while it runs', () => {
    const disk = mountMemory('size=1m');
    const [archive, point] = [archiveIn(disk), join(disk, 'tree/late')];
    fs.mkdirSync(point, { recursive: true });
    const steps = removalSteps(Buffer.from(join(disk, 'tree')));
    steps.next();
    bind(archive, point);
    expect([[...steps].filter(Boolean), isIntact(archive)]).toEqual([[point], true]);
  });
});

describe.skipIf(!canMount('ext4'))('a holder', () => {
  test('changes no copy that has a mount, and still starts after it has discarded one', async () => {
    const disk = mountMemory('size=16m');
    const [rig, archive] = [new Rig(disk), archiveIn(disk)];
    const [volume, holder] = [rig.volume('db', { 'archive/2019/photo': '' }), await rig.holder()];
    await rig.push([volume], [holder]);
    const point = join(holder.dataOf(volume), 'archive');
    bind(archive, point);
    fs.rmSync(join(volume.data, 'archive/2019/photo'));
    await expect(rig.push([volume], [holder])).rejects.toThrow(`something is mounted at ${point}`);
    unmount(point);
    await rig.push([volume], [holder]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);

    bind(archive, point);
    await holder.copies.discard(volume.uid);
    await holder.restart();
    expect([holder.numbers(), isIntact(archive)]).toEqual([[], true]);
  });

  test('does not make a copy of its former volume while that has a mount', async () => {
    const disk = mountMemory('size=16m');
    const rig = new Rig(disk);
    const [volume, former] = [rig.volume('db', { 'archive/hidden': '' }), await rig.holder('former')];
    bind(archiveIn(disk), join(volume.data, 'archive'));
    const next = await rig.holder();
    await rig.push([volume], [next]);
    const adopted = next.copies.list().map((copy) => former.copies.adopt(copy, volume.data, rig.sender));
    expect(await Promise.all(adopted)).toEqual([false]);
  });
});
