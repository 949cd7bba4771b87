// What an owner reads and sends, and when it pauses. test/copier has the tests with random edits, real disks and killed processes.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { copyTree } from '../../../agent/volumes/copier/local-copy.ts';
import { KiB, MiB } from '../../../src/lib/limits.ts';
import {
  ageStamps,
  awaitTick,
  canCompare,
  differences,
  isRoot,
  newRig,
  overwrite,
  type Rig,
  stampsOf,
  watchLookups,
} from '../../copier/rig.ts';

/** Appends to `file` before each pass, so that only a pause can copy it. */
function keepBusy(rig: Rig, file: string): void {
  rig.writers.whileRunning = () => fs.appendFileSync(file, 'more');
}

/** Runs `act` at the lookups of `path`, with their count. */
function atLookups(path: string, act: (count: number) => void): void {
  let count = 0;
  onTestFinished(watchLookups((looked) => (looked === path ? act(++count) : undefined)));
}

describe.skipIf(!canCompare)('a push', () => {
  test('sends only changed blocks, keeps holes, and leaves out what is excluded', async () => {
    const rig = newRig();
    const files = { db: randomBytes(MiB), sparse: '', 'cache/x': 'x', cached: 'y' };
    const volume = { ...rig.volume('db', files), exclude: ['./cache/'] };
    overwrite(join(volume.data, 'sparse'), 32 * MiB, 'end');
    const holder = await rig.holder();
    const first = await rig.push([volume], [holder]);
    expect(first.changedBytes[0]).toBeLessThan(MiB + 64 * KiB);
    expect(fs.readdirSync(holder.dataOf(volume))).toEqual(['cached', 'db', 'sparse']);
    expect(fs.statSync(join(holder.dataOf(volume), 'sparse')).blocks * 512).toBeLessThan(MiB);

    overwrite(join(volume.data, 'db'), 100_000, 'changed');
    const second = await rig.push([{ ...volume, exclude: [] }], [holder]);
    expect(second.changedBytes[0]).toBeLessThan(66 * KiB);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
    expect(holder.numbers()).toEqual([2]);
  });

  test('of an unchanged volume writes nothing and pauses nothing, also after a restart, and renews the time', async () => {
    const rig = newRig();
    const volume = rig.volume('db', { 'a/b': 'text' });
    const holder = await rig.holder();
    const first = await rig.push([volume], [holder]);
    const [stamps, pauses] = [stampsOf(rig.root), rig.writers.pauses];
    onTestFinished(ageStamps());
    for (const _ of ['running', 'restarted']) {
      const pushed = await rig.push([volume], [holder]);
      expect(pushed).toMatchObject({ method: 'unchanged', changedBytes: [0] });
      expect(holder.copies.list()[0]?.generation).toEqual({ epoch: 1, number: 1, time: pushed.time });
      expect(pushed.time > first.time).toBe(true);
      rig.sender = rig.newSender();
      await holder.restart();
    }
    expect([stampsOf(rig.root), rig.writers.pauses]).toEqual([stamps, pauses]);
  });

  test('finds a change that keeps the size and the mtime', async () => {
    const rig = newRig();
    onTestFinished(ageStamps());
    const volume = rig.volume('db', { file: 'one' });
    const [file, holder] = [join(volume.data, 'file'), await rig.holder()];
    fs.utimesSync(file, 1e9, 1e9);
    await rig.push([volume], [holder]);
    awaitTick(rig.root);
    overwrite(file, 0, 'two');
    fs.utimesSync(file, 1e9, 1e9);
    await rig.push([volume], [holder]);
    expect(fs.readFileSync(join(holder.dataOf(volume), 'file'), 'utf8')).toBe('two');
  });

  test('reads a file with an old stamp only while it is mapped, and once more (S2)', async () => {
    const rig = newRig();
    onTestFinished(ageStamps());
    const volume = rig.volume('db', { file: 'text' });
    const holder = await rig.holder();
    await rig.push([volume], [holder]);
    let lookups = 0;
    atLookups('/file', () => lookups++);
    const isRead = async (): Promise<boolean> => {
      lookups = 0;
      await rig.push([volume], [holder]);
      return lookups > 1;
    };
    expect(await isRead()).toBe(false);
    rig.writers.mapped.add(fs.statSync(join(volume.data, 'file'), { bigint: true }).ino);
    expect(await isRead()).toBe(true);
    rig.writers.mapped.clear();
    expect([await isRead(), await isRead()]).toEqual([true, false]);
  });

  test.each(['nothing', 'a link', 'another directory'])(
    'is right although a directory was replaced by %s just while its file was read (T1, T3)',
    async (replacement) => {
      const rig = newRig();
      onTestFinished(ageStamps());
      const volume = rig.volume('db', { 'a/file': 'inside', 'b/file': 'later' });
      const other = rig.volume('other', { file: 'SECRET' }).data;
      const [directory, hidden] = [join(volume.data, 'a'), rig.place()];
      const holder = await rig.holder();
      const sent: Buffer[] = [];
      holder.tap = (chunk) => (sent.push(chunk), chunk);
      // The walk has passed it, and no file is read yet.
      atLookups('/b/file', (count) => {
        if (count > 1) return;
        awaitTick(rig.root);
        fs.renameSync(directory, hidden);
        if (replacement === 'a link') fs.symlinkSync(other, directory);
        if (replacement === 'another directory') fs.renameSync(other, directory);
      });
      rig.writers.whileRunning = () => {
        if (!fs.existsSync(hidden)) return;
        fs.rmSync(directory, { recursive: true, force: true });
        fs.renameSync(hidden, directory);
      };
      await rig.push([volume], [holder]);
      expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
      expect(Buffer.concat(sent).includes('SECRET')).toBe(false);
    },
  );

  test('is given up if its pause ends early or takes too long, and the services continue (G1)', async () => {
    const rig = newRig();
    const volume = rig.volume('db', { file: 'one' });
    const holder = await rig.holder();
    await rig.push([volume], [holder]);
    keepBusy(rig, join(volume.data, 'file'));
    rig.writers.mapped.add(fs.statSync(join(volume.data, 'file'), { bigint: true }).ino);
    rig.writers.isWhole = false;
    await expect(rig.push([volume], [holder])).rejects.toMatchObject({ code: 'TIMEOUT' });
    rig.writers.isWhole = true;
    atLookups('/file', () => {
      if (rig.writers.isPaused) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    });
    await expect(rig.push([volume], [holder], { pauseMs: 1 })).rejects.toThrow(/raise pauseSeconds/);
    expect(rig.writers.isPaused).toBe(false);
    expect(holder.numbers()).toEqual([1]);
    expect(fs.readFileSync(join(holder.dataOf(volume), 'file'), 'utf8')).toBe('one');
  });

  test('keeps to its rate, and can be aborted while it waits', async () => {
    const rig = newRig();
    const volume = rig.volume('db', { file: randomBytes(MiB) });
    const startMs = performance.now();
    await rig.push([volume], [await rig.holder()], { bytesPerSecond: 4 * MiB });
    expect(performance.now() - startMs).toBeGreaterThan(220);

    const [holder, aborted] = [await rig.holder(), new AbortController()];
    holder.tap = (chunk) => {
      if (chunk.includes('"pass"')) setImmediate(() => aborted.abort(new Error('cancelled')));
      return chunk;
    };
    const slow = rig.push([volume], [holder], { bytesPerSecond: 0.001, signal: aborted.signal });
    await expect(slow).rejects.toThrow('cancelled');
    expect(holder.numbers()).toEqual([]);
  });

  test('continues the numbers of its holders if the owner has lost its files (L1, L2)', async () => {
    const rig = newRig();
    const volume = rig.volume('db', { file: randomBytes(MiB) });
    const holder = await rig.holder();
    await rig.push([volume], [holder]);
    const home = join(rig.root, 'sending', volume.uid);
    for (const [position, prefix] of ['index.', 'sent.json'].entries()) {
      overwrite(join(home, fs.readdirSync(home).find((name) => name.startsWith(prefix)) ?? ''), 20, '\0"\0');
      overwrite(join(volume.data, 'file'), 0, prefix);
      rig.sender = rig.newSender();
      expect((await rig.push([volume], [holder])).changedBytes[0]).toBeLessThan(66 * KiB);
      expect(holder.numbers()).toEqual([position + 2]);
      expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
    }
  });

  test.skipIf(!isRoot)('leaves out a device file with a warning (T2)', async () => {
    const rig = newRig();
    const [volume, holder] = [rig.volume('db'), await rig.holder()];
    execFileSync('mknod', [join(volume.data, 'null'), 'c', '1', '3']);
    expect((await rig.push([volume], [holder])).warnings).toEqual(['the device file "null" is not copied']);
    expect(fs.readdirSync(holder.dataOf(volume))).toEqual([]);
  });
});

describe.skipIf(!canCompare)('a local copy', () => {
  test('reports its progress, and equals the original', async () => {
    const rig = newRig();
    const [{ data }, to] = [rig.volume('db', { 'a/file': randomBytes(MiB) }), rig.place()];
    const totals = new Set<number | undefined>();
    await copyTree(data, to, { reserveBytes: 0, onProgress: (_, total) => totals.add(total) });
    expect(totals).toContain(MiB);
    expect(differences(data, to)).toEqual([]);
  });

  test('of a directory that keeps changing, or into itself, fails and leaves nothing', async () => {
    const rig = newRig();
    const { data } = rig.volume('db', { file: '' });
    await expect(copyTree(data, join(data, 'copy'))).rejects.toThrow(/into itself/);
    atLookups('/file', () => fs.appendFileSync(join(data, 'file'), 'more'));
    await expect(copyTree(data, rig.place(), { reserveBytes: 0 })).rejects.toMatchObject({ code: 'BUSY' });
    expect(fs.readdirSync(rig.root)).toHaveLength(1);
  });
});
