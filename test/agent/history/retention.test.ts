// Which kept data a node removes on its own, and when.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { copierLimits } from '../../../agent/volumes/copier/limits.ts';
import { givenUpWarnings, noteGivenUp } from '../../../agent/volumes/given-up.ts';
import { KeptRemoval } from '../../../agent/volumes/history/removal.ts';
import { expiredEntries, surplusOfRollouts } from '../../../agent/volumes/history/retention.ts';
import { keptRecordOf, VolumeLayout } from '../../../agent/volumes/layout.ts';
import { precopyOf } from '../../../agent/volumes/precopy.ts';
import { stampsOf } from '../../copier/rig.ts';
import { canMountImages, fillUp, makeImage, mountImage } from '../../e2e/mounts.ts';
import { until } from '../../e2e/until.ts';
import { temporaryDirectory } from '../rig.ts';

const volume = { name: 'db', uid: 'uid' };
const time = '2026-01-01T00:00:00.000Z';
const aged = (why: Parameters<typeof keptRecordOf>[1], days: number) => ({
  ...keptRecordOf(volume, why, time),
  hours: days * 24,
});

test('replaced data expires after a week, except the newest three', () => {
  const expired = (...ages: number[]): number[] =>
    expiredEntries(ages.map((days) => aged('replaced', days))).map(({ hours }) => hours / 24);
  expect([expired(1, 2, 3, 6, 8), expired(40, 10, 20, 30)]).toEqual([[8], [40]]);
});

test('data that may exist nowhere else never expires', () => {
  const failover = { ...volume, reason: 'failover', hours: 99_999 } as const;
  const kept = [
    failover,
    aged('superseded', 900),
    aged('damage', 900),
    aged('spare', 8),
    aged('collapse', 900),
    aged('spare', 7),
  ];
  expect([expiredEntries(kept), expiredEntries(kept, [volume.uid])]).toEqual([[aged('spare', 8)], []]);
});

test('of many collapses, the first, the last, the two gravest others and those of this week stay', () => {
  const lost = [1, 2, 3, 90, 4, 80, 5, 6];
  const kept = [1, 2, 10, 20, 30, 40, 50, 60].map((days, at) =>
    Object.assign(aged('collapse', days), {
      collapse: { before: { bytes: lost[at] ?? 0, files: 0 }, after: { bytes: 0, files: 0 } },
    }),
  );
  expect(expiredEntries(kept).map(({ hours }) => hours / 24)).toEqual([10, 30, 50]);
});

test('the newest rollout is the one that began last, whatever the clock of the node showed', () => {
  const kept = ['2026-01-01T00:00:00Z', '2026-02-01T00:00:00Z'].map(
    (rollout) => ({ uid: 'uid', reason: 'rollout', rollout }) as const,
  );
  expect(surplusOfRollouts(kept, { uid: 'uid', count: 1, since: '2027' }).removed).toEqual([kept[0]]);
});

test('the data from before a change of images expires a week after an edit has displaced it', () => {
  const [update, edit, last] = ['2026-01', '2026-02', '2026-03'].map(
    (rollout) => ({ uid: 'uid', reason: 'rollout', rollout }) as const,
  );
  const rule = { uid: 'uid', count: 1, since: '2027', edits: ['2026-02'] };
  const kept = [update, edit, last].flatMap((one) => one ?? []);
  expect(surplusOfRollouts(kept, rule)).toEqual({ removed: [edit], expiring: [update] });
  const expiring = { uid: 'uid', reason: 'rollout', rollout: '2026-04', isExpiring: true } as const;
  expect(surplusOfRollouts([expiring, ...kept.slice(2)], rule), 'it displaces nothing').toEqual({
    removed: [],
    expiring: [],
  });
  expect(surplusOfRollouts([expiring], { ...rule, count: 0 }).removed).toEqual([expiring]);
  expect([168, 169].map((hours) => expiredEntries([{ ...expiring, hours }]).length)).toEqual([0, 1]);
});

test('a disk that is nearly full gives up only expiring data, with a warning', async () => {
  const layout = new VolumeLayout(temporaryDirectory());
  for (const isExpiring of [true, undefined] as const) {
    const directory = layout.prepare('scratch', 'entry');
    fs.mkdirSync(join(directory, 'data'), { recursive: true });
    layout.keep(directory, { ...volume, reason: 'rollout', time, rollout: time, isExpiring });
  }
  const limits = { ...copierLimits };
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const removal = new KeptRemoval(
    { layout, orders: () => ({ groups: [], discard: [] }), onChange: () => {} },
    () => {},
  );
  onTestFinished(() => {
    removal.close();
    vi.useRealTimers();
    Object.assign(copierLimits, limits);
  });
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect([layout.kept().length, givenUpWarnings(layout.pathOf('kept'))]).toEqual([2, []]);
  Object.assign(copierLimits, { reserveBytes: Infinity, reserveShare: 4 });
  await vi.advanceTimersByTimeAsync(3_600_000);
  await until('the files are gone', () => layout.kept().length + layout.entriesOf('scratch').length === 1);
  expect([layout.kept()[0]?.isExpiring, givenUpWarnings(layout.pathOf('kept'))]).toEqual([
    undefined,
    [{ uid: 'uid', message: expect.stringContaining('nearly full') }],
  ]);
});

test.runIf(canMountImages)('kept data is forgotten on a disk without a free block', async () => {
  const [image, agent] = [join(temporaryDirectory(), 'image'), temporaryDirectory()];
  makeImage(image, 8);
  onTestFinished(mountImage(image, agent));
  const layout = new VolumeLayout(agent);
  const [directory, reserve] = [join(agent, 'entry'), join(agent, 'reserve')];
  for (const path of [join(directory, 'data'), reserve]) fs.mkdirSync(path, { recursive: true });
  fs.writeFileSync(join(reserve, '0'), Buffer.alloc(65_536), { flush: true });
  layout.keep(directory, { ...volume, reason: 'rollout', time: '2026-01-01T00:00:00.000Z' });
  fillUp(agent, -1);
  expect(() => {
    for (let at = 0; ; at += 1) fs.mkdirSync(join(agent, String(at)));
  }).toThrow('ENOSPC');
  const removal = new KeptRemoval(
    { layout, orders: () => ({ groups: [], discard: [] }), onChange: () => {} },
    () => {},
  );
  removal.close();
  await removal.remove((kept) => kept);
  expect([layout.kept(), fs.readdirSync(reserve)]).toEqual([[], []]);
});

test('on a disk that is getting full, only the latest full copy of a volume stays', async () => {
  const layout = new VolumeLayout(temporaryDirectory());
  const rollouts = ['01', '02', '03'].map((day) => `2026-01-${day}T00:00:00.000Z`);
  for (const rollout of rollouts) {
    const directory = layout.prepare('scratch', 'entry');
    fs.mkdirSync(join(directory, 'data'), { recursive: true });
    layout.keep(directory, { ...volume, reason: 'rollout', time: rollout, rollout, isExpiring: true });
  }
  const removal = new KeptRemoval(
    { layout, orders: () => ({ groups: [], discard: [] }), onChange: () => {} },
    () => {},
  );
  const limits = { ...copierLimits };
  removal.close();
  onTestFinished(() => void Object.assign(copierLimits, limits));
  const leftWith = async (roomyBytes: number): Promise<unknown[]> => {
    Object.assign(copierLimits, { roomyBytes, reserveBytes: 0, reserveShare: 4 });
    await removal.makeSpace();
    return layout.kept().map(({ rollout }) => rollout);
  };
  expect(await leftWith(0)).toHaveLength(3);
  expect(await leftWith(Infinity)).toEqual([rollouts[2]]);
  expect(givenUpWarnings(layout.pathOf('kept'))).toHaveLength(2);
});

test.each([undefined, 'hdd'])(
  'the week of a former copy on the disk %s is counted across restarts, and no jump of the clock shortens it',
  (disk) => {
    const hdd = { disk: 'hdd', root: temporaryDirectory(), obstacle: () => undefined, use: () => {} };
    const layout = new VolumeLayout(temporaryDirectory(), undefined, {
      list: () => [hdd],
      ordered: () => undefined,
    });
    layout.prepare('scratch');
    const directory = layout.prepare('scratch', 'entry', layout.sites.named(disk));
    fs.mkdirSync(join(directory, 'data'), { recursive: true });
    layout.keep(directory, keptRecordOf(volume, 'spare', time));
    vi.useFakeTimers({ now: new Date('2099-01-01') });
    onTestFinished(() => void vi.useRealTimers());
    const runFor = (hours: number): number => {
      const removal = new KeptRemoval(
        { layout, orders: () => ({ groups: [], discard: [] }), onChange: () => {} },
        () => {},
      );
      vi.advanceTimersByTime(hours * 3_600_000);
      removal.close();
      return layout.kept().length;
    };
    const before = stampsOf(hdd.root);
    expect([runFor(100), runFor(68), stampsOf(hdd.root), runFor(1)]).toEqual([1, 1, before, 0]);
  },
);

test('a precopy goes when its disk is getting full, and its entry stays', async () => {
  const layout = new VolumeLayout(temporaryDirectory());
  for (const rollout of ['2026-01-01T00:00:00.000Z', '2026-01-02T00:00:00.000Z']) {
    const directory = layout.prepare('scratch', 'entry');
    for (const saved of [directory, precopyOf(directory)])
      fs.mkdirSync(join(saved, 'saved'), { recursive: true });
    layout.keep(directory, { ...volume, reason: 'rollout', time: rollout, rollout, isExpiring: true });
  }
  const precopies = layout.kept().map(({ path }) => precopyOf(dirname(path)));
  const removal = new KeptRemoval(
    { layout, orders: () => ({ groups: [], discard: [] }), onChange: () => {} },
    () => {},
  );
  const limits = { ...copierLimits };
  removal.close();
  onTestFinished(() => void Object.assign(copierLimits, limits));
  const leftWith = async (roomyBytes: number): Promise<boolean[]> => {
    Object.assign(copierLimits, { roomyBytes, reserveBytes: 0, reserveShare: 4 });
    await removal.makeSpace();
    return precopies.map((one) => fs.existsSync(one));
  };
  expect(await leftWith(0)).toEqual([true, true]);
  expect(await leftWith(Infinity)).toEqual([false, false]);
  expect([layout.kept().length, layout.entriesOf('scratch')]).toEqual([2, []]);
});

test('a precopy and a note of given-up data stay for a week, across restarts and jumps of the clock', async () => {
  const layout = new VolumeLayout(temporaryDirectory());
  const directory = layout.prepare('scratch', 'entry');
  for (const saved of [directory, precopyOf(directory)])
    fs.mkdirSync(join(saved, 'saved'), { recursive: true });
  layout.keep(directory, { ...volume, reason: 'rollout', time, rollout: time });
  noteGivenUp(layout.pathOf('kept'), { uid: volume.uid, id: 'earlier' });
  const limits = { ...copierLimits };
  Object.assign(copierLimits, { roomyBytes: 0, reserveBytes: 0 });
  vi.useFakeTimers({ now: new Date('2099-01-01'), toFake: ['Date', 'setInterval', 'clearInterval'] });
  onTestFinished(() => {
    vi.useRealTimers();
    Object.assign(copierLimits, limits);
  });
  const leftAfter = async (hours: number): Promise<number[]> => {
    const removal = new KeptRemoval(
      { layout, orders: () => ({ groups: [], discard: [] }), onChange: () => {} },
      () => {},
    );
    await vi.advanceTimersByTimeAsync(hours * 3_600_000);
    removal.close();
    const precopies = layout.kept().filter(({ path }) => fs.existsSync(precopyOf(dirname(path))));
    return [precopies.length, givenUpWarnings(layout.pathOf('kept')).length];
  };
  expect(await leftAfter(100)).toEqual([1, 1]);
  expect(await leftAfter(68)).toEqual([1, 1]);
  expect(await leftAfter(1)).toEqual([0, 0]);
  await until('the blocks are gone', () => layout.entriesOf('scratch').length === 0);
  expect(layout.kept()).toHaveLength(1);
});
