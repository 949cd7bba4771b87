// The copy engine on full disks, with reflinks and snapshots, and without root.

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createDirectory } from '../../agent/mounts/directories.ts';
import type { Runtime } from '../../agent/runtimes/runtime.ts';
import { copyGeneration, copyTree } from '../../agent/volumes/copier/local-copy.ts';
import type { SentVolume } from '../../agent/volumes/copier/sender.ts';
import { createDataDirectory, isSubvolume } from '../../agent/volumes/copier/subvolumes.ts';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { seed, type Seeder, seedLate } from '../../agent/volumes/seeding.ts';
import { KiB, MiB } from '../../src/lib/limits.ts';
import { until } from '../e2e/until.ts';
import { canMount, freeBytes, mountDisk, mountMemory, unmount } from './disks.ts';
import { startSide } from './processes.ts';
import { ageStamps, awaitTick, differences, duplicate, newRig, overwrite, Rig } from './rig.ts';

/** Leaves `leftBytes` free. Returns the function that frees the rest again. */
function fill(disk: string, leftBytes: number): () => void {
  const file = join(disk, 'filler');
  fs.writeFileSync(file, Buffer.alloc(freeBytes(disk) - leftBytes));
  return () => fs.rmSync(file);
}

const seederOf = (volume: string, service: string, files?: string[]): Seeder => {
  const runtime: Partial<Runtime> = {
    createMountSource: async (_, path) => {
      fs.mkdirSync(path, 0o750);
      fs.chownSync(path, 999, 999);
    },
    ...(files && {
      copyFromImage: async (_, { directory }) => {
        for (const file of files) fs.writeFileSync(join(directory, file), '');
        return true;
      },
    }),
  };
  return {
    assigned: { service },
    mount: { volume, target: '/data' },
    runtime,
    user: undefined,
  } as Seeder;
};

describe.skipIf(!canMount('ext4'))('a full disk', () => {
  test('of a holder keeps its reserve and the old generation', async () => {
    const [rig, disk] = [newRig(mountMemory('size=64m')), mountMemory('size=16m')];
    const volume = rig.volume('db', { db: randomBytes(2 * MiB) });
    const holder = await rig.holder('holder', join(disk, 'copies'));
    await holder.restart(8 * MiB);
    await rig.push([volume], [holder]);
    const [old, free] = [duplicate(volume.data, rig.place()), freeBytes(disk)];
    // The journal of the first does not fit. That of the second does, but not its result as well.
    for (const size of [12 * MiB, 4 * MiB]) {
      fs.writeFileSync(join(volume.data, 'new'), randomBytes(size));
      await expect(rig.push([volume], [holder])).rejects.toThrow(/holder: not enough space .* leaves 8 MiB/);
      expect([differences(old, holder.dataOf(volume)), freeBytes(disk)]).toEqual([[], free]);
    }
    await holder.restart(0);
    await rig.push([volume], [holder]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
  });

  test('of a holder, just after the commit, delays the new generation of the whole group (J1)', async () => {
    const [rig, disk] = [newRig(mountMemory('size=64m')), mountMemory('size=16m')];
    const volumes = ['one', 'two'].map((name) => rig.volume(name, { db: 'old' }));
    const holder = await rig.holder('holder', join(disk, 'copies'));
    await rig.push(volumes, [holder]);
    for (const [at, { data }] of volumes.entries())
      fs.writeFileSync(join(data, 'db'), randomBytes(1 + at * MiB));
    let calls = 0;
    let free: (() => void) | undefined;
    holder.admit = () => {
      if (++calls === 3) free = fill(disk, 64 * KiB);
    };
    await expect(rig.push(volumes, [holder])).rejects.toThrow(/ENOSPC/);
    await holder.restart();
    await expect(holder.copies.pin(['one-uid'])).rejects.toThrow(/ENOSPC/);
    free?.();
    const { copies } = await holder.copies.pin(['one-uid', 'two-uid']);
    expect(copies.map(({ generation }) => generation.number)).toEqual([2, 2]);
    expect(volumes.flatMap((volume) => differences(volume.data, holder.dataOf(volume)))).toEqual([]);
  });

  test('without inodes refuses a copy before the commit', async () => {
    const [rig, disk] = [newRig(mountMemory('size=64m')), mountMemory('size=16m,nr_inodes=100')];
    const [volume, holder] = [rig.volume('db'), await rig.holder('holder', join(disk, 'copies'))];
    await rig.push([volume], [holder]);
    for (let file = 0; file < 100; file++) fs.writeFileSync(join(volume.data, String(file)), '');
    await expect(rig.push([volume], [holder])).rejects.toThrow(/too few inodes/);
    expect([holder.numbers(), fs.readdirSync(holder.dataOf(volume))]).toEqual([[1], []]);
  });

  test('of an owner ends the pause, and frees the spool', async () => {
    const disk = mountMemory('size=16m');
    const rig = newRig(disk);
    const volume = rig.volume('db', { db: randomBytes(4 * MiB) });
    const [file, holder] = [join(volume.data, 'db'), await rig.holder('holder', mountMemory('size=32m'))];
    await rig.push([volume], [holder]);
    const old = duplicate(volume.data, rig.place());
    const free = fill(disk, 2 * MiB);
    rig.writers.whileRunning = () => overwrite(file, 0, randomBytes(4 * MiB));
    await expect(rig.push([volume], [holder])).rejects.toMatchObject({ code: 'DISK_FULL' });
    expect([rig.writers.pauses, rig.writers.isPaused, freeBytes(disk)]).toEqual([1, false, 2 * MiB]);
    expect(differences(old, holder.dataOf(volume))).toEqual([]);
    free();
    await rig.push([volume], [holder]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
  });

  test('refuses a local copy before it reads a file, and does not count holes', async () => {
    const rig = newRig(mountMemory('size=16m'));
    const { data } = rig.volume('db', { db: randomBytes(10 * MiB) });
    await expect(copyTree(data, rig.place())).rejects.toThrow(/needs 10 MiB more/);
    expect(fs.readdirSync(rig.root)).toHaveLength(1);
    fs.truncateSync(join(data, 'db'), MiB);
    fs.truncateSync(join(data, 'db'), 32 * MiB);
    await expect(copyTree(data, rig.place())).resolves.toMatchObject({ sizeBytes: [32 * MiB] });
  });
});

/** A volume whose file `db` changes before each pass, and after the pause. `paused` is the data of the last pause. */
async function busyVolume(rig: Rig): Promise<{ volume: SentVolume; paused: () => string }> {
  const data = rig.place();
  await createDataDirectory(data);
  fs.writeFileSync(join(data, 'db'), randomBytes(16 * MiB));
  let paused = '';
  const write = (): void => {
    awaitTick(rig.root);
    overwrite(join(data, 'db'), 0, randomBytes(8));
  };
  Object.assign(rig.writers, {
    whileRunning: write,
    onResume: write,
    onPause: () => (paused = duplicate(data, rig.place())),
  });
  return { volume: { name: 'db', uid: 'uid', epoch: 1, data, exclude: [] }, paused: () => paused };
}

for (const [type, method] of [
  ['xfs', 'reflink'],
  ['btrfs', 'snapshot'],
] as const) {
  describe.skipIf(!canMount(type))(`on ${type}`, () => {
    test(`a push uses a ${method}, and a local copy takes no space`, async () => {
      const { path } = mountDisk(type);
      const rig = new Rig(path);
      const [{ volume, paused }, holder] = [await busyVolume(rig), await rig.holder()];
      for (const _ of ['first', 'second']) {
        expect((await rig.push([volume], [holder])).method).toBe(method);
        expect(differences(paused(), holder.dataOf(volume))).toEqual([]);
      }
      const [to, free] = [rig.place(), freeBytes(path)];
      await copyGeneration([{ data: volume.data, to }], { writers: rig.writers, pauseMs: 600_000 });
      expect(differences(paused(), to)).toEqual([]);
      expect(free - freeBytes(path)).toBeLessThan(8 * MiB);
    });

    test('an import from another file system is copied', async () => {
      const { data } = newRig().volume('db', { 'a/file': 'text' });
      const to = join(mountDisk(type).path, 'copy');
      await copyTree(data, to);
      expect(differences(data, to)).toEqual([]);
    });
  });
}

test.skipIf(!canMount('xfs'))('slow reflinks give way to reading, as long as that is faster', async () => {
  const rig = new Rig(mountDisk('xfs').path);
  const [{ volume }, holder] = [await busyVolume(rig), await rig.holder()];
  const methods: string[] = [];
  for (const milliseconds of [900, 2_000, 1_500, 3_000, 100]) {
    rig.writers.milliseconds = milliseconds;
    methods.push((await rig.push([volume], [holder])).method);
  }
  expect(methods).toEqual(['reflink', 'reflink', 'pause', 'pause', 'reflink']);
});

test.skipIf(!canMount('xfs'))('many new files are sent before the pause, not cloned in it', async () => {
  const rig = new Rig(mountDisk('xfs').path);
  onTestFinished(ageStamps());
  const [volume, holder] = [rig.volume('db'), await rig.holder()];
  await rig.push([volume], [holder]);
  for (let file = 0; file < 200; file++) fs.writeFileSync(join(volume.data, String(file)), 'text');
  expect((await rig.push([volume], [holder])).method).toBe('quiet');
  expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
});

test.skipIf(!canMount('xfs'))(
  'an ACL is set and removed without a warning on XFS, which lists it twice',
  async () => {
    const rig = new Rig(mountDisk('xfs').path);
    const [volume, holder] = [rig.volume('db', { 'a/file': 'text' }), await rig.holder()];
    for (const args of [['-m', 'u:1234:rw,d:g:77:rx'], ['-b']]) {
      execFileSync('setfacl', [...args, join(volume.data, 'a')]);
      expect((await rig.push([volume], [holder])).warnings).toEqual([]);
      expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
    }
  },
);

test.skipIf(!canMount('ext4'))('a duplicated file inherits no default ACL from its holder', async () => {
  const rig = new Rig(mountDisk('ext4').path);
  const [volume, holder] = [rig.volume('db', { photo: Buffer.alloc(200_000, 1) }), await rig.holder()];
  execFileSync('setfacl', ['-m', 'd:u:1234:rw', holder.directory]);
  await rig.push([volume], [holder]);
  fs.copyFileSync(join(volume.data, 'photo'), join(volume.data, 'twin'));
  await rig.push([volume], [holder]);
  expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
});

describe.skipIf(!canMount('btrfs'))('on btrfs', () => {
  test('a nested subvolume is copied with reflinks, and a file without copy-on-write with a spool', async () => {
    const rig = new Rig(mountDisk('btrfs').path);
    const [{ volume, paused }, holder] = [await busyVolume(rig), await rig.holder()];
    const nested = join(volume.data, 'nested');
    await createDataDirectory(nested);
    fs.writeFileSync(join(nested, 'file'), 'text');
    expect((await rig.push([volume], [holder])).method).toBe('reflink');
    expect(differences(paused(), holder.dataOf(volume))).toEqual([]);

    execFileSync('chattr', ['+C', nested]);
    fs.writeFileSync(join(nested, 'plain'), randomBytes(MiB));
    rig.writers.mapped.add(fs.statSync(join(nested, 'plain'), { bigint: true }).ino);
    expect((await rig.push([volume], [holder])).method).toBe('pause');
    expect(differences(paused(), holder.dataOf(volume))).toEqual([]);
  });

  test('a new volume is a subvolume, also if another image may still fill it', async () => {
    const directories = new VolumeDirectories(mountDisk('btrfs').path);
    const marker = { format: 1, uid: 'uid', epoch: 1 } as const;
    for (const [name, files] of [
      ['process', undefined],
      ['filled', ['file']],
      ['empty', []],
    ] as const) {
      const seeder = seederOf(name, 'first', files && [...files]);
      await directories.create(name, async (staged) => ({ ...marker, ...(await seed(staged, seeder)) }));
      expect(isSubvolume(directories.dataOf(name))).toBe(true);
    }
    for (const name of ['filled', 'empty'])
      expect(fs.statSync(directories.dataOf(name))).toMatchObject({ uid: 999, gid: 999, mode: 0o40750 });
    await seedLate(directories, { ...marker, emptyFor: ['first'] }, seederOf('empty', 'second', ['late']));
    expect(fs.readdirSync(directories.dataOf('empty'))).toEqual(['late']);
  });
});

describe.skipIf(!canMount('ext4'))('the agent can thaw a frozen device', () => {
  const marker = { format: 1 as const, uid: 'uid', epoch: 1, emptyFor: ['first'] };

  test.each([
    ['creates a subPath', (directories) => createDirectory(join(directories.dataOf('db'), 'new'), undefined)],
    ['fills its volume', (directories) => seedLate(directories, marker, seederOf('db', 'second', ['new']))],
  ] as [string, (directories: VolumeDirectories) => Promise<unknown>][])('while it %s', async (_, write) => {
    const directories = new VolumeDirectories(mountMemory('size=16m'));
    const data = directories.dataOf('db');
    mountDisk('ext4', data);
    onTestFinished(() => unmount(data));
    fs.rmdirSync(join(data, 'lost+found'));
    fs.writeFileSync(join(directories.pathOf('db'), 'on-device'), '');
    execFileSync('fsfreeze', ['-f', data]);
    // It ends the hang of a blocked agent, whose own thaw then fails.
    const rescuer = spawn('sh', ['-c', 'sleep 60; fsfreeze -u "$1"', 'sh', data], {
      stdio: 'ignore',
      detached: true,
    });
    onTestFinished(() => void process.kill(-rescuer.pid!));
    const written = write(directories);
    await until('a thread waits for the device', () =>
      fs
        .readdirSync('/proc/self/task')
        .some((id) => /\) D /.test(fs.readFileSync(`/proc/self/task/${id}/stat`, 'utf8'))),
    );
    execFileSync('fsfreeze', ['-u', data]);
    await written;
    expect(fs.readdirSync(data)).toEqual(['new']);
  });
});

describe.skipIf(!canMount('ext4'))('without root', () => {
  const uid = 65_534;

  function openRig(): Rig {
    const rig = newRig(mountMemory('size=16m'));
    fs.chmodSync(rig.root, 0o777);
    return rig;
  }

  test('an owner names the directory that it may not read', async () => {
    const rig = openRig();
    const [volume, holder] = [rig.volume('db', { db: '', 'private/file': '' }), await rig.holder()];
    fs.chmodSync(join(volume.data, 'private'), 0o700);
    const { stream, ended } = startSide({ directory: rig.place(), volumes: [volume], uid });
    await expect(holder.copies.receive(stream, () => {})).rejects.toThrow(/closed|reset/i);
    expect((await ended).error).toMatch(/may not read "private" .* run it as root/);
    expect(holder.numbers()).toEqual([]);
  });

  test('a holder updates read-only files, and warns that they lose their owner', async () => {
    const rig = openRig();
    const [volume, directory] = [rig.volume('db', { 'a/file': '' }), rig.place()];
    fs.chmodSync(join(volume.data, 'a/file'), 0o400);
    fs.chmodSync(join(volume.data, 'a'), 0o500);
    for (const text of ['one', 'two']) {
      fs.writeFileSync(join(volume.data, 'a/file'), text);
      const { stream, ended } = startSide({ directory, uid });
      const { warnings } = await rig.push([volume], [], {
        holders: [{ node: 'holder', connect: async () => stream }],
      });
      expect(warnings).toEqual([expect.stringMatching(/^holder: files of 0:0 lose their owner/)]);
      expect((await ended).error).toBe('');
      expect(fs.readFileSync(join(directory, volume.uid, 'data/a/file'), 'utf8')).toBe(text);
    }
  });
});
