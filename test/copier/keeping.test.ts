// The generations that a holder keeps: from before a collapse, and those that a new epoch does not continue.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Journal } from '../../agent/volumes/copier/journal.ts';
import { findDamageIn } from '../../agent/volumes/copier/seals.ts';
import { Work } from '../../agent/volumes/copier/work.ts';
import { present } from '../../src/lib/assert.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { KiB, MiB } from '../../src/lib/limits.ts';
import { canMount, freeBytes, mountDisk, mountMemory } from './disks.ts';
import { canCompare, differences, duplicate, newRig, overwrite, Rig, rot } from './rig.ts';

/** A copied volume with 100 small files and a larger one. `before` is that generation. */
async function album() {
  const rig = newRig();
  const photos = Array.from({ length: 100 }, (_, at) => [`${at % 5}/${at}`, `photo ${at}`] as const);
  const volume = rig.volume('photos', { ...Object.fromEntries(photos), db: randomBytes(200 * KiB) });
  fs.linkSync(join(volume.data, '0/0'), join(volume.data, '4/link'));
  const holder = await rig.holder();
  const push = (): Promise<unknown> => rig.push([volume], [holder]);
  const remove = (...names: string[]): void => {
    for (const name of names) fs.rmSync(join(volume.data, name), { recursive: true });
  };
  await push();
  return { rig, volume, holder, push, remove, before: duplicate(volume.data, rig.place()) };
}

/** For a tree whose files have further names outside of it. */
const changes = (original: string, copy: string): string[] =>
  differences(original, copy).filter((line) => !line.endsWith(' names'));

function mock<Target extends object>(target: Target, method: keyof Target, error: Error): () => void {
  const spy = vi.spyOn(target as Record<string, () => never>, method as string).mockImplementation(() => {
    throw error;
  });
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

describe.skipIf(!canCompare)('a holder', () => {
  test('keeps the generation from before the first of several steps, across restarts, and copies go on', async () => {
    const { volume, holder, push, remove, before } = await album();
    const { ino } = fs.statSync(join(holder.dataOf(volume), '1/1'));
    for (const [step, name] of ['0', '1', '2', '3', '4'].entries()) {
      if (step === 0) overwrite(join(volume.data, 'db'), 70 * KiB, 'changed');
      if (step === 1) fs.truncateSync(join(volume.data, 'db'), 10);
      if (step === 1) fs.writeFileSync(join(volume.data, '2/2'), 'edited, and removed later');
      remove(name);
      await push();
      expect(holder.kept()).toHaveLength(step < 2 ? 0 : 1);
      await holder.restart();
    }
    overwrite(join(volume.data, 'db'), 0, 'later');
    await push();
    const { data, home, ...record } = present(holder.kept()[0], 'it has kept one');
    expect(record).toMatchObject({ cause: 'collapse', collapse: { before: { files: 102 } } });
    expect([differences(before, data), differences(volume.data, holder.dataOf(volume))]).toEqual([[], []]);
    expect([fs.statSync(join(data, '1/1')).ino, await findDamageIn(home, {})]).toEqual([ino, undefined]);
    rot(data, 'db');
    expect(await findDamageIn(home, {})).toContain('"db"');
  });

  test('also keeps the last generation, if that has files of its own', async () => {
    const { rig, volume, holder, push, remove, before } = await album();
    remove('0/5');
    await push();
    fs.renameSync(join(volume.data, '0/10'), join(volume.data, 'new'));
    await push();
    const last = duplicate(volume.data, rig.place());
    remove(...fs.readdirSync(volume.data));
    await push();
    expect(holder.kept().map(({ data }, at) => changes(at === 0 ? before : last, data))).toEqual([[], []]);
  });

  test('refuses a collapse while it is full, for however long', async () => {
    const { rig, volume, holder, push, remove, before } = await album();
    remove('0', '1');
    await push();
    const last = duplicate(volume.data, rig.place());
    remove('2');
    const spy = vi.spyOn(Work.prototype, 'requireSpace').mockImplementation((bytes) => {
      if (bytes > 100 * KiB && bytes < MiB) throw new OrionError('DISK_FULL', 'full');
    });
    onTestFinished(() => spy.mockRestore());
    await expect(push()).rejects.toThrow(/has lost most of its data/);
    expect([holder.kept(), changes(last, holder.dataOf(volume))]).toEqual([[], []]);
    spy.mockRestore();
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 86_400_000);
    onTestFinished(() => clock.mockRestore());
    await push();
    expect(holder.kept().map(({ data }) => differences(before, data))).toEqual([[]]);
  });

  test.each(['commit', 'apply', 'releaseKept'] as const)(
    'keeps it once after a crash at %s',
    async (method) => {
      const { volume, holder, push, remove, before } = await album();
      remove('0', '1', '2');
      const heal = mock(Journal.prototype, method, new Error('crash'));
      await expect(push()).rejects.toThrow('crash');
      heal();
      await holder.restart();
      await push();
      overwrite(join(volume.data, '3/3'), 0, 'later');
      await push();
      expect(holder.kept().map(({ data }) => differences(before, data))).toEqual([[]]);
    },
  );

  test('shares no file with the copy after a transfer that has failed', async () => {
    const { rig, volume, holder, push, remove, before } = await album();
    const away = rig.place();
    fs.renameSync(join(volume.data, '4'), away);
    const heal = mock(Journal.prototype, 'commit', new Error('crash'));
    await expect(push()).rejects.toThrow('crash');
    heal();
    fs.renameSync(away, join(volume.data, '4'));
    remove('0', '1', '2');
    await push();
    overwrite(join(volume.data, '4/4'), 0, 'later');
    await push();
    expect(holder.kept().map(({ data }) => differences(before, data))).toEqual([[]]);
  });

  test('keeps a damaged copy, too, and does not count excluded paths', async () => {
    const { volume, holder, push, remove } = await album();
    holder.host = { termsOf: () => ({ exclude: ['0', '1', '2'] }) };
    const other = await album();
    remove('0', '1', '2');
    await push();
    expect([holder.kept(), differences(volume.data, holder.dataOf(volume))]).toEqual([[], []]);

    rot(other.holder.dataOf(volume), 'db');
    await other.holder.copies.verify(volume.uid);
    other.remove('0', '1', '2');
    await other.push();
    expect(other.holder.kept().map(({ data }) => differences(other.before, data).length)).toEqual([1]);
  });

  test('keeps its copy when other data replaces it, and when it gives it up', async () => {
    const { rig, volume, holder, before } = await album();
    const restored = { ...rig.volume('photos', { db: 'from a backup' }), epoch: 2 };
    rig.sender = rig.newSender();
    await rig.push([restored], [holder]);
    await holder.copies.giveUp(volume.uid, () => 'spare');
    const kept = holder.kept();
    expect(kept).toMatchObject([{ cause: 'superseded' }, { cause: 'spare' }]);
    expect(kept.map(({ data }, at) => differences(at === 0 ? before : restored.data, data))).toEqual([
      [],
      [],
    ]);
    expect([kept[0]?.collapse, holder.copies.stored()]).toEqual([undefined, []]);
  });
});

describe.each(['ext4', 'xfs', 'btrfs'] as const)('on %s', (type) => {
  test.skipIf(!canMount(type))('a collapse takes no space for the files that it has removed', async () => {
    const [rig, { path }] = [newRig(mountMemory('size=128m')), mountDisk(type)];
    const files = { photos: randomBytes(32 * MiB), db: randomBytes(MiB), log: randomBytes(MiB) };
    const [volume, holder] = [rig.volume('db', files), await new Rig(path).holder()];
    await rig.push([volume], [holder]);
    const [before, free] = [duplicate(volume.data, rig.place()), freeBytes(path)];
    fs.truncateSync(join(volume.data, 'log'), 0);
    await rig.push([volume], [holder]);
    fs.rmSync(join(volume.data, 'photos'));
    await rig.push([volume], [holder]);
    overwrite(join(volume.data, 'db'), 0, 'later');
    await rig.push([volume], [holder]);
    expect(changes(before, holder.kept()[0]?.data ?? '')).toEqual([]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
    expect(free - freeBytes(path)).toBeLessThan(8 * MiB);
  });
});

test.skipIf(!canMount('ext4'))(
  'a full holder refuses a collapse, and sets a superseded copy aside',
  async () => {
    const [rig, disk] = [newRig(mountMemory('size=64m')), mountMemory('size=16m')];
    const volume = rig.volume('db', { db: randomBytes(12 * MiB) });
    const holder = await rig.holder('holder', join(disk, 'copies'));
    await rig.push([volume], [holder]);
    const [before, free] = [duplicate(volume.data, rig.place()), freeBytes(disk)];
    fs.truncateSync(join(volume.data, 'db'), 0);
    await expect(rig.push([volume], [holder])).rejects.toThrow(/has lost most of its data/);
    expect([differences(before, holder.dataOf(volume)), holder.numbers(), freeBytes(disk)]).toEqual([
      [],
      [1],
      free,
    ]);

    await expect(rig.push([{ ...volume, epoch: 2 }], [holder])).rejects.toThrow(/not enough space/);
    await rig.push([{ ...volume, epoch: 2 }], [holder]);
    expect(holder.kept().map(({ cause, data }) => [cause, differences(before, data)])).toEqual([
      ['superseded', []],
    ]);
  },
);
