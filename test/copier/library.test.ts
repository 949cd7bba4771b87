// What a volume that is too large for full copies costs: renames, rollouts, readers, a returning node and the last copy of a move.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { copierLimits } from '../../agent/volumes/copier/limits.ts';
import { copyGeneration } from '../../agent/volumes/copier/local-copy.ts';
import { removePrecopy } from '../../agent/volumes/copier/precopying.ts';
import { SharedEntries } from '../../agent/volumes/copier/shared-entries.ts';
import { singleShelf } from '../../agent/volumes/copier/shelves.ts';
import { givenUpWarnings } from '../../agent/volumes/given-up.ts';
import { keptIn, markExpiring, writeKeptRecord } from '../../agent/volumes/layout.ts';
import { completeMarkOf, precopyOf } from '../../agent/volumes/precopy.ts';
import type { CopierState } from '../../agent/volumes/replication/calls.ts';
import { KeptTransfers } from '../../agent/volumes/replication/kept-transfers.ts';
import { lacksPrecopy } from '../../agent/volumes/thin.ts';
import { present } from '../../src/lib/assert.ts';
import { KiB, MiB } from '../../src/lib/limits.ts';
import { readDiskSpaceSync } from '../../src/platform/fs/disk-space.ts';
import {
  ageStamps,
  awaitTick,
  differences,
  duplicate,
  keeping,
  newRig,
  overwrite,
  rot,
  stampsOf,
  type TestHolder,
} from './rig.ts';

const usedMiB = ({ directory }: TestHolder): number => {
  fs.mkdirSync(`${directory}.kept`, { recursive: true });
  const total = execFileSync('du', ['-sck', directory, `${directory}.kept`], { encoding: 'utf8' });
  return Math.round(Number(/(\d+)\s+total/.exec(total)?.[1]) / 1_024);
};

/** 20 MiB, with limits under which that is large. */
async function library() {
  const limits = { ...copierLimits };
  Object.assign(copierLimits, {
    smallBytes: MiB,
    affordableBytes: 3 * MiB,
    databaseBytes: 12 * MiB,
    backlogBytes: 512 * KiB,
    inheritBytes: 0,
  });
  onTestFinished(() => void Object.assign(copierLimits, limits));
  const rig = newRig();
  const names = ['db/hot', 'db/cold', ...[1, 2, 3, 4, 5, 6, 7, 8].map((photo) => `upload/${photo}.jpg`)];
  const volume = rig.volume('photos', Object.fromEntries(names.map((name) => [name, randomBytes(2 * MiB)])));
  const holder = await rig.holder();
  const push = async (terms: Parameters<typeof rig.push>[2] = {}, to = holder): Promise<number> =>
    (await rig.push([volume], [to], terms)).changedBytes[0] ?? Number.NaN;
  const original = duplicate(volume.data, rig.place());
  const expectKept = async (on = holder, expected = original, live?: string): Promise<void> => {
    const to = rig.place();
    expect(await on.restore(present(on.kept()[0], 'it is kept'), to, live)).toBeUndefined();
    expect(differences(expected, to)).toEqual([]);
  };
  return { rig, volume, holder, push, original, expectKept, at: (path: string) => join(volume.data, path) };
}

/** Makes the copy on `holder` the volume. */
async function promote(
  { rig, volume, holder }: Awaited<ReturnType<typeof library>>,
  others: readonly TestHolder[] = [],
) {
  const next = { ...volume, epoch: 2, data: rig.place() };
  await holder.copies.take(volume.uid, async (copy) => {
    await rig.sender.inherit(copy, { isVerified: true });
    fs.renameSync(copy.data, next.data);
    for (const other of others)
      other.host = {
        termsOf: () => ({ origin: { kind: 'copy', generation: copy.generation }, exclude: [] }),
      };
  });
  holder.live = next.data;
  const shared = new SharedEntries({
    copies: holder.copies,
    shelves: singleShelf(holder.directory, `${holder.directory}.kept`),
    liveOf: () => ({ data: next.data, sent: undefined }),
    onChange: () => {},
    log: () => {},
    reserveBytes: 0,
  });
  return { next, shared };
}

test('a renamed folder is neither read nor sent, and a moved file is not sent', async () => {
  const { rig, volume, holder, push, at } = await library();
  onTestFinished(ageStamps());
  await push();
  awaitTick(rig.root);
  const { ino } = fs.statSync(join(holder.dataOf(volume), 'upload/1.jpg'));
  fs.renameSync(at('upload'), at('library'));
  expect(await push({ onProgress: (readBytes) => expect(readBytes).toBe(0) })).toBeLessThan(4 * KiB);
  fs.renameSync(at('library/1.jpg'), at('best.jpg'));
  overwrite(at('best.jpg'), MiB, 'tag');
  expect(await push()).toBeLessThan(68 * KiB);
  expect(fs.statSync(join(holder.dataOf(volume), 'best.jpg')).ino).toBe(ino);
  expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
});

test('a rollout costs its changes, and outlasts the removal of the copy', async () => {
  const { volume, holder, push, at, expectKept } = await library();
  await push(keeping(1));
  fs.renameSync(at('upload'), at('library'));
  overwrite(at('db/hot'), MiB, 'migrated');
  await push();
  fs.rmSync(at('library/1.jpg'));
  await push();
  expect(usedMiB(holder)).toBe(20);
  await expectKept();
  await holder.copies.giveUp(volume.uid, () => undefined);
  expect(holder.numbers()).toEqual([]);
  await expectKept();
});

test('retention removes the data of earlier rollouts', async () => {
  const { holder, push } = await library();
  for (const rollout of [1, 2, 2, 3]) await push(keeping(rollout, 2));
  expect(holder.kept().map(({ time }) => Date.parse(time))).toEqual([2_000, 3_000]);
});

test('the data from before a change of images outlasts the edits', async () => {
  const { holder, push } = await library();
  const edits = [2, 3].map((number) => new Date(number * 1_000).toISOString());
  for (const rollout of [1, 2, 3]) await push(keeping(rollout, 1, edits));
  expect(holder.kept().map(({ time, isExpiring }) => [Date.parse(time), isExpiring])).toEqual([
    [1_000, true],
    [3_000, undefined],
  ]);
});

test('a new owner does not replace the data from before the same rollout', async () => {
  const { rig, volume, holder, push, at, expectKept } = await library();
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  await rig.push([{ ...volume, epoch: 2 }], [holder], keeping(1));
  await expectKept();
});

test('kept data stays shared if a failover has no space for it, and a rotten copy is not turned back', async () => {
  const { rig, volume, holder, push, at } = await library();
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  await push();
  const entry = present(holder.kept()[0], 'it is kept').home;
  rot(holder.dataOf(volume), 'upload/1.jpg');
  const source = { uid: volume.uid, entry, to: rig.place(), mayRevert: true };
  expect((await holder.copies.stageThin(source, undefined, {})).damage).toContain('upload/1.jpg');
  await holder.restart(Number.MAX_SAFE_INTEGER);
  await holder.copies.take(volume.uid, ({ data }) => fs.renameSync(data, rig.place()));
  expect(holder.dependents()).toHaveLength(1);
});

test('the generation that a thin restore sets aside keeps its version', async () => {
  const { rig, volume, holder, push, at } = await library();
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  const version = 'a'.repeat(32);
  await rig.push([{ ...volume, versionNow: () => version }], [holder]);
  await holder.copies.revert(volume.uid, present(holder.kept()[0], 'it is kept').home, async () => {});
  expect(holder.kept().filter(({ cause }) => cause === 'superseded')).toMatchObject([{ version }]);
});

test('kept data outlasts an owner that has lost its key', async () => {
  const { rig, volume, push, at, expectKept } = await library();
  await push(keeping(1));
  await rig.sender.forget(volume.uid);
  for (const name of ['hot', 'cold']) {
    overwrite(at(`db/${name}`), 0, 'migrated');
    await push();
  }
  await expectKept();
});

test('after a failover, kept data has its own database, and notices a lost photo', async () => {
  const { rig, volume, holder, push, at, expectKept, original } = await library();
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  await push();
  fs.rmSync(at('upload/2.jpg'));
  holder.admit = () =>
    expect(fs.statSync(join(holder.dataOf(volume), 'upload/2.jpg')).nlink, 'failing').toBe(1);
  await expect(push()).rejects.toThrow('failing');
  const live = rig.place();
  await holder.copies.take(volume.uid, ({ data }) => fs.renameSync(data, live));
  expect(execFileSync('find', [live, '-type', 'f', '-links', '+1'], { encoding: 'utf8' })).toBe('');
  for (const name of ['hot', 'cold']) overwrite(join(live, 'db', name), MiB, 'later');
  expect(usedMiB(holder)).toBe(4);
  fs.renameSync(join(live, 'upload'), join(live, 'renamed'));
  await expectKept(holder, original, live);
  overwrite(join(live, 'renamed/1.jpg'), 0, 'later');
  expect(await holder.restore(present(holder.kept()[0], 'it is kept'), rig.place(), live)).toContain(
    'upload/1.jpg',
  );
});

test('a failover right after a rollout saves all files of a large database, which its recovery changes', async () => {
  const setup = await library();
  Object.assign(copierLimits, { databaseBytes: 24 * MiB });
  await setup.push(keeping(1));
  const { next } = await promote(setup);
  overwrite(join(next.data, 'db/cold'), 0, 'recovered');
  fs.rmSync(join(next.data, 'db/hot'));
  expect(setup.holder.dependents()).toEqual([]);
  await setup.expectKept();
});

const precopy = ({ volume, holder }: Awaited<ReturnType<typeof library>>): Promise<void> =>
  holder.copies.precopy({ uid: volume.uid, entry: present(holder.kept()[0], 'it is kept').home });

const lackingPrecopy = ({ directory }: TestHolder): number =>
  keptIn(`${directory}.kept`).filter(lacksPrecopy).length;

test('with a precopy, a library outlasts whatever the app does right after a failover', async () => {
  const setup = await library();
  const { holder, push, at } = setup;
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  fs.rmSync(at('upload/1.jpg'));
  fs.renameSync(at('upload/2.jpg'), at('upload/renamed.jpg'));
  await push();
  expect(lackingPrecopy(holder)).toBe(1);
  overwrite(at('db/cold'), 0, 'meanwhile');
  await Promise.all([precopy(setup), push()]);
  expect(lackingPrecopy(holder)).toBe(0);
  const { next } = await promote(setup);
  fs.rmSync(next.data, { recursive: true });
  expect([holder.dependents(), await removePrecopy(holder.kept()[0]!.home)]).toEqual([[], false]);
  await setup.expectKept();
});

test('a precopy keeps to the rate of its volume, and reports its progress', async () => {
  const { volume, holder, push } = await library();
  await push(keeping(1));
  const kept = keptIn(`${holder.directory}.kept`);
  const shown: CopierState['progress'][number][] = [];
  const events = new EventEmitter();
  const transfers: KeptTransfers = new KeptTransfers({
    nodeId: 'n2',
    copies: holder.copies,
    layout: { kept: () => kept },
    onKeptChange: () => events.emit('kept'),
    onChange: () => shown.push(...transfers.progress()),
    log: () => {},
  } as never);
  const order = { uid: volume.uid, id: kept[0]?.id, from: 'n2', to: 'n2', port: 1, megabytesPerSecond: 10 };
  const beganMs = performance.now();
  transfers.configure({ keptTransfers: [order] } as never);
  onTestFinished(() => transfers.configure({} as never));
  await once(events, 'kept');
  expect(performance.now() - beganMs).toBeGreaterThan(1_900); // For 20 MiB.
  expect(shown[0]).toMatchObject({ uid: volume.uid, doneBytes: expect.any(Number), totalBytes: 20 * MiB });
  expect([transfers.progress(), lackingPrecopy(holder)]).toEqual([[], 0]);
});

test('a failover continues a precopy that is not complete, and needs space only for the rest', async () => {
  const setup = await library();
  const { volume, holder, push } = setup;
  await push(keeping(1));
  await precopy(setup);
  const directory = precopyOf(holder.kept()[0]!.home);
  fs.rmSync(completeMarkOf(directory));
  for (const name of fs.readdirSync(join(directory, 'saved')).slice(0, 5))
    fs.truncateSync(join(directory, 'saved', name), 100 * KiB);
  const { next, shared } = await promote(setup);
  expect(holder.dependents()).toHaveLength(1);
  Object.assign(copierLimits, { freeShare: (15 * MiB) / readDiskSpaceSync(next.data).freeBytes });
  await shared.configure([volume.uid]);
  fs.rmSync(next.data, { recursive: true });
  expect([holder.dependents(), usedMiB(holder)]).toEqual([[], 20]);
  await setup.expectKept();
});

test('a precopy still gives way after a move that was cancelled', async () => {
  const setup = await library();
  const { holder, push } = setup;
  await push(keeping(1));
  await precopy(setup);
  holder.host = { isArriving: () => true };
  await push({ purpose: 'verify' });
  expect([await removePrecopy(holder.kept()[0]!.home), usedMiB(holder)]).toEqual([true, 20]);
  await setup.expectKept();
});

test('a full holder gives up expiring data that has its blocks from a precopy', async () => {
  const setup = await library();
  const { holder, push, at } = setup;
  await push(keeping(1));
  keptIn(`${holder.directory}.kept`).forEach(markExpiring);
  await precopy(setup);
  await promote(setup);
  await push();
  await holder.restart(Number.MAX_SAFE_INTEGER);
  overwrite(at('db/hot'), 0, 'row');
  await expect(push()).rejects.toThrow('not enough space');
  await holder.restart();
  expect(holder.kept()).toEqual([]);
});

test('a full holder gives up a precopy first, which leaves its entry whole, and makes no other', async () => {
  const setup = await library();
  const { holder, push, at } = setup;
  await push(keeping(1));
  keptIn(`${holder.directory}.kept`).forEach(markExpiring);
  await precopy(setup);
  fs.rmSync(at('upload/1.jpg'));
  await push();
  await holder.restart(Number.MAX_SAFE_INTEGER);
  overwrite(at('db/hot'), 0, 'row');
  await expect(push()).rejects.toThrow('not enough space');
  await holder.restart();
  expect([usedMiB(holder), lackingPrecopy(holder)]).toEqual([20, 1]);
  await expect(precopy(setup)).rejects.toThrow('needed that space');
  await push();
  await setup.expectKept();
});

test('after a failover, a library that fits gets its own files, and outlasts the loss of a photo', async () => {
  const setup = await library();
  const { volume, holder, push, expectKept } = setup;
  await push(keeping(1));
  const { next, shared } = await promote(setup);
  expect(holder.dependents()).toHaveLength(1);
  await shared.configure([volume.uid]);
  fs.rmSync(join(next.data, 'upload/1.jpg'));
  expect(holder.dependents()).toEqual([]);
  await expectKept();
});

test('kept data that has lost a photo to the live volume never counts as complete', async () => {
  const setup = await library();
  const { rig, volume, holder, push } = setup;
  const other = await rig.holder();
  await push(keeping(1));
  const { next, shared } = await promote(setup, [other]);
  fs.rmSync(join(next.data, 'upload/1.jpg'));
  await shared.configure([volume.uid]);
  await rig.push([next], [other]);
  await shared.handOver([volume.uid], [other], new AbortController().signal);
  await other.received;
  expect([holder.dependents().length, other.kept(), usedMiB(other)]).toEqual([1, [], 18]);
});

test('after a move, kept data that does not fit goes to a holder, where it costs its changes', async () => {
  const setup = await library();
  const { rig, volume, holder, push, at, expectKept } = setup;
  Object.assign(copierLimits, { freeShare: 0 });
  const other = await rig.holder();
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  fs.renameSync(at('upload'), at('library'));
  await rig.push([volume], [holder, other]);
  const { next, shared } = await promote(setup, [other]);
  await shared.configure([volume.uid]);
  overwrite(join(next.data, 'db/cold'), 0, 'later');
  fs.rmSync(join(next.data, 'library/1.jpg'));
  await shared.handOver([volume.uid], [other], new AbortController().signal);
  await rig.push([next], [other]);
  expect([holder.kept(), other.kept().length, usedMiB(other)]).toEqual([[], 1, 20]);
  await expectKept(other);
});

test('shared kept data has a spare on the holders, and an intact version replaces it and takes over its term', async () => {
  const { rig, volume, holder, push, expectKept } = await library();
  const other = await rig.holder();
  await rig.push([volume], [holder, other], keeping(1));
  keptIn(`${other.directory}.kept`).forEach(markExpiring);
  await holder.sendKept(other);
  expect(other.kept()).toEqual([expect.not.objectContaining({ isExpiring: true })]);
  const live = rig.place();
  await holder.copies.take(volume.uid, ({ data, isShared }) => {
    expect(isShared).toBe(true);
    fs.renameSync(data, live);
  });
  fs.rmSync(live, { recursive: true });
  fs.rmSync(join(volume.data, 'upload/1.jpg'));
  await rig.push([volume], [holder, other]);
  await other.sendKept(holder);
  await push();
  expect(holder.kept()).toHaveLength(1);
  await expectKept();
});

test('a full holder gives up expiring data for its copy, warns, and does not take it again', async () => {
  const { rig, volume, holder, push, at } = await library();
  const other = await rig.holder();
  await rig.push([volume], [other], keeping(1));
  await push();
  await other.sendKept(holder);
  keptIn(`${holder.directory}.kept`).forEach(markExpiring);
  fs.rmSync(at('upload/1.jpg'));
  await push();
  await holder.restart(Number.MAX_SAFE_INTEGER);
  overwrite(at('db/hot'), 0, 'row');
  await expect(push()).rejects.toThrow('not enough space');
  await holder.restart();
  expect([holder.kept(), givenUpWarnings(`${holder.directory}.kept`).length]).toEqual([[], 1]);
  await expect(other.sendKept(holder)).rejects.toThrow('given that data up');
});

test('a new holder gets kept data once it has its copy, and a broken transfer leaves nothing', async () => {
  const { rig, volume, holder, push, at, expectKept } = await library();
  const other = await rig.holder();
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  fs.rmSync(at('upload/1.jpg'));
  expect(await holder.sendKept(other)).toBe(false);
  await rig.push([volume], [holder, other]);
  let bytes = 0;
  other.tap = (chunk) => ((bytes += chunk.length) > MiB ? undefined : chunk);
  await expect(holder.sendKept(other)).rejects.toThrow('the network is cut');
  expect([other.kept(), fs.readdirSync(other.directory)]).toEqual([[], [volume.uid]]);
  other.tap = (chunk) => chunk;
  expect([await holder.sendKept(other), await holder.sendKept(other)]).toEqual([true, true]);
  fs.rmSync(at('upload/2.jpg'));
  overwrite(at('db/hot'), MiB, 'later');
  await push({}, other);
  expect([other.kept().length, usedMiB(other)]).toEqual([1, 20]);
  await expectKept(other);
});

test("the volume's node gets a full copy of kept data if that fits, and only the changes are sent", async () => {
  const { rig, volume, holder, push, at, expectKept } = await library();
  const owner = await rig.holder();
  owner.live = volume.data;
  await push(keeping(1));
  overwrite(at('db/hot'), 0, 'migrated');
  const { freeShare } = copierLimits;
  Object.assign(copierLimits, { freeShare: 0 });
  await expect(holder.sendKept(owner)).rejects.toThrow('more than half of the free space');
  Object.assign(copierLimits, { freeShare });
  let bytes = 0;
  owner.tap = (chunk) => ((bytes += chunk.length), chunk);
  await holder.sendKept(owner);
  fs.rmSync(at('upload'), { recursive: true });
  expect([owner.dependents(), bytes < 80 * KiB]).toEqual([[], true]);
  await expectKept(owner);
});

test('a local copy from before a rollout reaches a holder, unless it is damaged', async () => {
  const { rig, volume, holder, push, at, expectKept } = await library();
  const owner = await rig.holder();
  const entry = join(`${owner.directory}.kept`, 'local');
  fs.mkdirSync(entry, { recursive: true });
  const source = { data: volume.data, to: join(entry, 'data'), isSealed: true };
  const { time } = await copyGeneration([source], {
    writers: rig.writers,
    pauseMs: 600_000,
    reserveBytes: 0,
  });
  writeKeptRecord(entry, { name: volume.name, uid: volume.uid, reason: 'rollout', time, rollout: time });
  overwrite(at('db/hot'), 0, 'migrated');
  await push();
  await owner.sendKept(holder);
  await holder.copies.take(volume.uid, ({ data }) => fs.rmSync(data, { recursive: true }));
  await expectKept();
  const other = await rig.holder();
  await push({}, other);
  rot(source.to, 'db/hot');
  await expect(owner.sendKept(other)).rejects.toThrow('"db/hot" is damaged');
  expect(other.kept()).toEqual([]);
});

test('a returning node gets only the differences, and keeps the writes that only it has', async () => {
  const { rig, volume, holder, push, at, expectKept } = await library();
  const entry = join(`${holder.directory}.kept`, 'aside');
  fs.mkdirSync(entry, { recursive: true });
  const data = duplicate(volume.data, join(entry, 'data'));
  fs.writeFileSync(join(data, 'upload/lost.jpg'), 'only here');
  overwrite(join(data, 'db/hot'), 0, 'lost row');
  fs.writeFileSync(join(entry, 'volume.json'), '{}');
  writeKeptRecord(entry, { ...volume, reason: 'failover', time: new Date().toISOString() });
  expect(keptIn(`${holder.directory}.kept`), 'as 0.3.0 has left it').toMatchObject([{ isReusable: false }]);
  fs.writeFileSync(join(entry, 'seal.json'), '{}');
  const before = duplicate(data, rig.place());
  overwrite(at('db/hot'), MiB, 'new row');
  expect(await push()).toBeLessThan(132 * KiB);
  expect([usedMiB(holder), ...differences(volume.data, holder.dataOf(volume))]).toEqual([20]);
  expect(fs.readFileSync(join(entry, 'changed/upload/lost.jpg'), 'utf8')).toBe('only here');
  await holder.restart();
  expect(await holder.copies.rounds.due(), 'its verification').toHaveLength(1);
  await expectKept(holder, before);
});

test('copies go on while a reader has the files, in bounded space, and a failover gets the last one', async () => {
  const { volume, holder, push, at, expectKept } = await library();
  await push(keeping(1));
  const { release } = await holder.copies.pin([volume.uid]);
  const stamps = stampsOf(holder.dataOf(volume));
  fs.renameSync(at('upload'), at('library'));
  for (let round = 0; round < 20; round++) {
    overwrite(at('db/hot'), (round % 2) * MiB, randomBytes(256 * KiB));
    await push();
    expect(usedMiB(holder)).toBeLessThan(24);
  }
  expect([holder.numbers(), stampsOf(holder.dataOf(volume))]).toEqual([[21], stamps]);
  const taking = holder.copies.take(volume.uid, ({ data }) =>
    expect(differences(volume.data, data)).toEqual([]),
  );
  release();
  await taking;
  await expectKept();
});

test('a collapse waits for the reader, and then keeps the files that were renamed before', async () => {
  const { volume, holder, push, at, original } = await library();
  await push();
  fs.rmSync(at('upload/1.jpg'));
  await push();
  fs.renameSync(at('upload'), at('library'));
  await push();
  const { release } = await holder.copies.pin([volume.uid]);
  for (const photo of [2, 3, 4, 5]) fs.rmSync(at(`library/${photo}.jpg`));
  fs.truncateSync(at('library/6.jpg'), 1_500 * KiB);
  await expect(push()).rejects.toThrow('is being read');
  release();
  await push();
  expect(differences(original, holder.kept()[0]?.data ?? '')).toEqual([]);
});

test('the last copy of a move sends pages', async () => {
  const { volume, holder, push, at } = await library();
  await push({ isMoving: true });
  for (let block = 0; block < 32; block++) overwrite(at('db/hot'), block * 64 * KiB + 9_000, 'row');
  expect(await push({ isMoving: true, isFinal: true })).toBeLessThan(33 * 8 * KiB);
  expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
});

test('an index that gets its stamps after the promotion takes no write for damage, and misses none', async () => {
  const { rig, volume, holder, push } = await library();
  await push();
  const next = { ...volume, epoch: 2, data: rig.place() };
  await holder.copies.take(volume.uid, async (copy) => {
    await rig.sender.inherit(copy, { isVerified: false });
    fs.renameSync(copy.data, next.data);
  });
  fs.rmSync(join(next.data, 'upload/1.jpg'));
  overwrite(join(next.data, 'db/hot'), 0, 'row');
  fs.appendFileSync(join(next.data, 'db/cold'), 'row');
  rig.sender = rig.newSender();
  await rig.push([next], [holder]);
  expect([
    ...rig.sender.findingsOf(volume.uid).paths,
    ...differences(next.data, holder.dataOf(next)),
  ]).toEqual([]);
});
