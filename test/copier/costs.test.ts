// What copies read and write: nothing on the disk of an unchanged volume, and little for a small change.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Hasher, newKey } from '../../agent/volumes/copier/blocks.ts';
import { capture } from '../../agent/volumes/copier/capture.ts';
import { Copies } from '../../agent/volumes/copier/copies.ts';
import { Sender } from '../../agent/volumes/copier/sender.ts';
import { Work } from '../../agent/volumes/copier/work.ts';
import { createIdentity, findIdentity } from '../../agent/volumes/places/identity.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { KiB, MiB } from '../../src/lib/limits.ts';
import { canMount, type Disk, mountDisk, stopFileSystem } from './disks.ts';
import {
  ageStamps,
  awaitTick,
  canCompare,
  differences,
  newRig,
  overwrite,
  Rig,
  rot,
  TestHolder,
  watchLookups,
} from './rig.ts';

/** What its devices have taken so far. */
function writtenTo({ path, branches }: Disk): { bytes: number; flushes: number } {
  const sum = { bytes: 0, flushes: 0 };
  for (const point of branches.length > 0 ? branches : [path]) {
    const script = 'sync -f "$0"; cat "/sys/dev/block/$(mountpoint -d "$0")/stat"';
    const fields = execFileSync('sh', ['-c', script, point], { encoding: 'utf8' }).trim().split(/ +/);
    sum.bytes += Number(fields[6]) * 512;
    sum.flushes += Number(fields[15]);
  }
  return sum;
}

/** Returns a function that gives the blocks of files which were read since its last call. */
function countBlocks(): () => number {
  const spy = vi.spyOn(Hasher.prototype, 'readBlock');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.splice(0).length;
}

for (const type of ['ext4', 'mergerfs'] as const) {
  test.skipIf(!canMount(type))(
    `an idle library on ${type} is not written to, and has the time of its group after a power cut`,
    async () => {
      const [ssd, hdd] = [mountDisk('ext4'), mountDisk(type)];
      for (const point of type === 'ext4' ? [hdd.path] : hdd.branches)
        execFileSync('mount', ['-o', 'remount,noatime', point]);
      createIdentity(hdd.path);
      onTestFinished(ageStamps());
      const [rig, slow] = [newRig(), new Rig(hdd.path)];
      const [library, db] = [slow.volume('library', { photo: 'lake' }), rig.volume('db', { rows: '' })];
      const main = { disk: undefined, directory: join(ssd.path, 'copies'), kept: join(ssd.path, 'kept') };
      const named = { disk: 'hdd', directory: join(hdd.path, 'copies'), kept: join(hdd.path, 'kept') };
      const shelves = {
        main,
        absent: [],
        others: () => [named],
        of: (uid: string) => (uid === db.uid ? main : named),
      };
      const open = (): Promise<Copies> =>
        Copies.open({ directory: main.directory, shelves, reserveBytes: 0 });
      const holder = new TestHolder('holder', named.directory, await open());
      const homeOf = (uid: string): string => join((uid === db.uid ? rig : slow).root, 'sending', uid);
      rig.sender = new Sender({ directory: rig.root, homeOf, reserveBytes: 0 });
      rig.writers.whileRunning = () => fs.appendFileSync(join(db.data, 'rows'), 'row');
      findIdentity(hdd.path);
      const copy = async (): Promise<string> => {
        const { time } = await rig.push([library, db], [holder]);
        for (const volume of [library, db]) await rig.sender.sync(volume);
        return time;
      };
      const timesAfterCut = async (): Promise<string[]> => {
        ssd.cutPower();
        holder.copies = await open();
        return holder.copies.list().map(({ generation }) => generation.time);
      };
      await copy();
      await timesAfterCut();
      const before = writtenTo(hdd).bytes;
      for (const _ of ['first', 'second']) {
        const time = await copy();
        expect(await timesAfterCut()).toEqual([time, time]);
      }
      expect(writtenTo(hdd).bytes).toBe(before);

      // It changes only after the last check.
      rig.writers.onPause = () => fs.appendFileSync(join(library.data, 'photo'), '!');
      const time = await copy();
      expect([await timesAfterCut(), differences(library.data, holder.dataOf(library))]).toEqual([
        [time, time],
        [],
      ]);
    },
  );
}

test.skipIf(!canMount('ext4'))(
  'a growing log costs its owner and its holder few writes',
  async ({ annotate }) => {
    const [ours, theirs] = [mountDisk('ext4'), mountDisk('ext4')];
    const rig = new Rig(ours.path);
    onTestFinished(ageStamps());
    const [volume, holder] = [
      rig.volume('db', { log: randomBytes(MiB) }),
      await rig.holder('holder', join(theirs.path, 'copies')),
    ];
    await rig.push([volume], [holder]);
    const [before, count] = [[ours, theirs].map(writtenTo), 46];
    for (let made = 0; made < count; made++) {
      fs.appendFileSync(join(volume.data, 'log'), randomBytes(1_400));
      await rig.push([volume], [holder]);
      await rig.sender.sync(volume);
    }
    const [owner, held] = [ours, theirs].map(writtenTo).map(({ bytes, flushes }, at) => ({
      kibibytes: Math.round((bytes - (before[at]?.bytes ?? 0)) / count / KiB),
      flushes: Math.round((flushes - (before[at]?.flushes ?? 0)) / count),
    }));
    await annotate(`each copy: ${JSON.stringify({ owner, held })}`);
    expect(owner?.kibibytes).toBeLessThan(120);
    expect(held?.kibibytes).toBeLessThan(230);
    theirs.cutPower();
    await holder.restart();
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
  },
);

test.skipIf(!canMount('ext4'))('a large file is read once, whether it comes to rest or not', async () => {
  const rig = new Rig(mountDisk('ext4').path);
  const [volume, holder] = [rig.volume('db', { db: Buffer.alloc(32 * MiB, 1) }), await rig.holder()];
  const write = (): void => overwrite(join(volume.data, 'db'), MiB, randomBytes(8));
  await rig.push([volume], [holder]);
  const blocks = countBlocks();
  const readings = async (): Promise<number> => {
    await rig.push([volume], [holder]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
    return Math.round(blocks() / 512);
  };
  write();
  expect([await readings(), await readings()]).toEqual([1, 0]);

  let isRunning = true;
  onTestFinished(
    watchLookups(() => {
      if (!isRunning) return;
      awaitTick(rig.root);
      write();
    }),
  );
  rig.writers.milliseconds = 300_000;
  rig.writers.whileRunning = () => (isRunning = true);
  rig.writers.onPause = () => (isRunning = false);
  expect([await readings(), await readings()]).toEqual([2, 1]);

  // The pause without a draft is given up.
  const { pauses } = rig.writers;
  rig.writers.onResume = () => (rig.writers.isWhole = rig.writers.pauses > pauses + 1);
  expect([await readings(), await readings()]).toEqual([3, 2]);
});

test.skipIf(!canMount('ext4'))(
  'a pause without a draft is not repeated once its pass has begun',
  async () => {
    const rig = new Rig(mountDisk('ext4').path);
    const { data } = rig.volume('db', { db: Buffer.alloc(32 * MiB, 1) });
    const source = {
      data,
      scratch: rig.place(),
      exclude: [],
      key: newKey(),
      index: undefined,
      destinations: [],
    };
    const options = {
      pausing: { writers: rig.writers, pauseMs: 600_000 },
      work: new Work(rig.root, { reserveBytes: 0 }),
    };
    const [index] = (await capture([source], options)).indexes;
    onTestFinished(watchLookups(() => overwrite(join(data, 'db'), 0, randomBytes(8))));
    const take = vi.fn<() => Promise<never>>().mockRejectedValue(new OrionError('DISK_FULL', 'no space'));
    await expect(
      capture([{ ...source, scratch: rig.place(), index, destinations: [{ base: index, take }] }], {
        ...options,
        isPatient: true,
        pauseLengths: { undrafted: 600_000 },
      }),
    ).rejects.toThrow('no space');
    expect([rig.writers.pauses, take.mock.calls.length]).toEqual([1, 1]);
  },
);

/** Returns the function that moves the date on. */
function calendar(): (days: number) => void {
  let nowMs = Date.now();
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => nowMs);
  onTestFinished(() => spy.mockRestore());
  return (days) => void (nowMs += days * 86_400_000);
}

describe.skipIf(!canCompare)('a regular verification', () => {
  test.skipIf(!canMount('ext4'))(
    'reads small copies after a change, and all of a disk together each month',
    async () => {
      const [rig, pass] = [new Rig(mountDisk('ext4').path), calendar()];
      const [large, small] = [rig.volume('large', { file: '' }), rig.volume('small', { file: '' })];
      fs.truncateSync(join(large.data, 'file'), 128 * MiB);
      const holder = await rig.holder();
      const readAfter = async (days: number): Promise<string> => {
        pass(days);
        await holder.restart();
        const due = await holder.copies.rounds.due();
        for (const { uid } of due) await holder.copies.verify(uid, { isRegular: true });
        return due.map(({ name }) => name).join();
      };
      await rig.push([large, small], [holder]);
      expect([await readAfter(0), await readAfter(1), await readAfter(1)]).toEqual(['', 'small', '']);
      for (const { data } of [large, small]) fs.writeFileSync(join(data, 'new'), 'text');
      await rig.push([large, small], [holder]);
      expect([await readAfter(1), await readAfter(26), await readAfter(1), await readAfter(1)]).toEqual([
        'small',
        '',
        'large,small',
        '',
      ]);
    },
  );

  for (const type of ['ext4', 'xfs', 'btrfs', 'mergerfs'] as const) {
    test.skipIf(!canMount(type))(`finds within a week that a named disk with ${type} has died`, async () => {
      const [rig, hdd, pass] = [newRig(), mountDisk(type), calendar()];
      createIdentity(hdd.path);
      findIdentity(hdd.path);
      const volume = rig.volume('library', { film: '' });
      fs.truncateSync(join(volume.data, 'film'), 16 * MiB);
      const main = { disk: undefined, directory: rig.place(), kept: rig.place() };
      const named = { disk: 'hdd', directory: join(hdd.path, 'copies'), kept: join(hdd.path, 'kept') };
      const shelves = { main, absent: [], others: () => [named], of: () => named };
      const copies = await Copies.open({ directory: main.directory, shelves, reserveBytes: 0 });
      await rig.push([volume], [new TestHolder('holder', named.directory, copies)]);
      const wholeAfter = async (days: number): Promise<number> => {
        pass(days);
        await copies.rounds.probe();
        return copies.list().length;
      };
      expect([await wholeAfter(0), await wholeAfter(7)]).toEqual([1, 1]);
      // With nothing left to write, the file system does not notice that its device fails.
      for (const point of [hdd.path, ...hdd.branches]) execFileSync('sync', ['-f', point]);
      stopFileSystem(dirname(hdd.images[0] ?? ''));
      expect([await wholeAfter(6), await wholeAfter(1)]).toEqual([1, 0]);
    });
  }

  test('comes once if its notes cannot be written', async () => {
    const [rig, pass] = [newRig(), calendar()];
    const [volume, holder] = [rig.volume('db', { file: 'text' }), await rig.holder()];
    await rig.push([volume], [holder]);
    fs.symlinkSync(rig.place(), `${holder.directory}.notes`);
    const { copies } = holder;
    expect(await copies.rounds.due()).toEqual([]);
    pass(30);
    expect(await copies.rounds.due()).toHaveLength(1);
    await copies.verify(volume.uid, { isRegular: true });
    expect(await copies.rounds.due()).toEqual([]);
  });

  test('continues after a restart, with the damage that it had found', async () => {
    const [rig, pass] = [newRig(), calendar()];
    const volume = rig.volume('db', { a: 'intact', b: randomBytes(MiB), c: randomBytes(MiB) });
    const [holder, stopped] = [await rig.holder(), new AbortController()];
    await rig.push([volume], [holder]);
    rot(holder.dataOf(volume), 'a');
    const unwatch = watchLookups((path) => {
      pass(0.001);
      if (path === '/c') stopped.abort(new Error('stopped'));
    });
    await expect(
      holder.copies.verify(volume.uid, { isRegular: true, signal: stopped.signal }).finally(unwatch),
    ).rejects.toThrow('stopped');
    await holder.restart();
    expect(await holder.copies.rounds.due()).toHaveLength(1);
    const blocks = countBlocks();
    expect([await holder.copies.verify(volume.uid, { isRegular: true }), blocks()]).toEqual([
      expect.stringContaining('"a"'),
      17,
    ]);
  });
});
