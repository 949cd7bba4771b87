// Which backups retention removes, with right and wrong clocks.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inHistoryOrder } from '../../src/model/volumes/history.ts';
import {
  type BackupReason,
  inOrderOfCreation,
  surplusOfBackups,
  surplusOfSets,
} from '../../src/model/volumes/retention.ts';

const hourMs = 3_600_000;
const yearHours = 365 * 24;
const startMs = Date.parse('2030-01-01T03:00:00Z');
const timeAt = (hour: number): string => new Date(startMs + hour * hourMs).toISOString();

/** Applies retention after each backup, as an agent does. Hours are true ones, and `off` is the error of the clock. */
class Series {
  backups: { hour: number; time: string; reason: BackupReason }[] = [];
  readonly #keep;

  constructor(keep: { daily?: number; weekly?: number; monthly?: number }) {
    this.#keep = { daily: 0, weekly: 0, monthly: 0, ...keep };
  }

  get hours(): number[] {
    return this.backups.map(({ hour }) => hour).toReversed();
  }

  /** Returns the removed ones. */
  add(hour: number, reason: BackupReason = 'scheduled', off = 0): Series['backups'] {
    const time = timeAt(hour + off);
    const all = [{ hour, time, reason }, ...this.backups];
    const surplus = surplusOfBackups(all, this.#keep, Date.parse(time));
    this.backups = all.filter((one) => !surplus.includes(one));
    return [...surplus];
  }

  daily(from: number, to: number): this {
    for (let day = from; day <= to; day += 1) this.add(day * 24);
    return this;
  }
}

test('it keeps the last backup of each day, week and month', () => {
  const { backups } = new Series({ daily: 4, weekly: 3, monthly: 3 }).daily(0, 99);
  expect(backups.map(({ time }) => time.slice(5, 10))).toEqual([
    '04-10',
    '04-09',
    '04-08',
    '04-07',
    '03-31',
    '02-28',
  ]);
});

test('hourly backups stay for 48 hours', () => {
  const series = new Series({ daily: 1 });
  for (let hour = 0; hour <= 100; hour += 1) series.add(hour);
  expect([series.hours[0], series.hours.length]).toEqual([52, 49]);
});

test('a manual backup stays for 7 days, and takes the place of no scheduled one', () => {
  const series = new Series({ daily: 10 }).daily(0, 0);
  series.add(5, 'manual');
  series.add(6, 'manual');
  expect(series.daily(1, 7).hours.slice(0, 3)).toEqual([0, 5, 6]);
  expect(series.daily(8, 9).hours.slice(0, 3)).toEqual([0, 6, 24]);
  expect(series.daily(10, 10).hours[0]).toBe(24);
});

test.each([3 * yearHours, -3 * yearHours])(
  'backups by a clock that is %d hours off remove no good one',
  (off) => {
    const keep = { daily: 7, weekly: 4, monthly: 6 };
    const series = new Series(keep).daily(0, 199);
    const removed = [1, 2, 3].flatMap((hour) => series.add(199 * 24 + hour, 'scheduled', off));
    expect(removed).toEqual([]);
    expect(series.daily(200, 230).hours).toEqual(
      expect.arrayContaining(new Series(keep).daily(0, 230).hours),
    );
  },
);

test('no backup is removed early, whenever the clock jumps by years', () => {
  const step = fc.record({
    hours: fc.integer({ min: 0, max: 60 }),
    reason: fc.constantFrom<BackupReason>('scheduled', 'manual'),
    years: fc.constantFrom(0, 0, 0, -3, 3, 40),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const series = new Series({});
      let now = 0;
      for (const { hours, reason, years } of steps) {
        now += hours;
        for (const gone of series.add(now, reason, years * yearHours))
          expect(now - gone.hour).toBeGreaterThanOrEqual(gone.reason === 'manual' ? 7 * 24 : 48);
      }
    }),
  );
});

test('numbers order the backups, also in the history, and those of 0.3.0 are sorted in', () => {
  const backups = [
    { id: 'future of 0.3.0', time: timeAt(yearHours) },
    { id: 'old', time: timeAt(0) },
    { id: 'ahead', time: timeAt(yearHours), number: 1 },
    { id: 'right', time: timeAt(2), number: 2 },
    { id: 'old agent', time: timeAt(3) },
    { id: 'right again', time: timeAt(4), number: 3 },
    { id: 'behind', time: timeAt(-yearHours), number: 4 },
  ].map((one) => Object.assign(one, { kind: 'backup' as const }));
  const ordered = inHistoryOrder(inOrderOfCreation(backups.toReversed(), startMs + 9 * hourMs));
  expect(ordered.map(({ id }) => id)).toEqual([
    'behind',
    'right again',
    'old agent',
    'right',
    'ahead',
    'old',
    'future of 0.3.0',
  ]);
});

test('volumes with the same `keep` keep the newest whole set of each day, whatever other backups they have', () => {
  const keep = { daily: 7, weekly: 0, monthly: 0 };
  const extra = fc.constantFrom('db', 'photos', 'failed', 'nothing');
  fc.assert(
    fc.property(fc.array(extra, { minLength: 20, maxLength: 20 }), (days) => {
      const kept = new Map<string, { time: string; reason: BackupReason; others: string[] }[]>();
      const backUp = (hour: number, names: readonly string[], written = names): void => {
        const time = timeAt(hour);
        const othersOf = (name: string, all: readonly string[]): string[] =>
          all.filter((one) => one !== name);
        for (const name of written)
          kept.set(name, [
            { time, reason: 'scheduled', others: othersOf(name, names) },
            ...(kept.get(name) ?? []),
          ]);
        const timesOf = new Map(names.map((name) => [name, new Set(kept.get(name)?.map((one) => one.time))]));
        for (const name of written) {
          const all = kept.get(name) ?? [];
          const groupedWith = othersOf(name, ['db', 'photos']);
          const surplus = surplusOfSets(all, { keep, nowMs: Date.parse(time), groupedWith, timesOf });
          kept.set(
            name,
            all.filter((one) => !surplus.includes(one)),
          );
        }
      };
      for (const [day, later] of days.entries()) {
        backUp(day * 24, ['db', 'photos']);
        if (later === 'failed') backUp(day * 24 + 9, ['db', 'photos'], ['db']);
        else if (later !== 'nothing') backUp(day * 24 + 9, [later]);
      }
      const lastWeek = [13, 14, 15, 16, 17, 18, 19].map((day) => timeAt(day * 24));
      for (const backups of kept.values()) {
        expect(backups.map(({ time }) => time)).toEqual(expect.arrayContaining(lastWeek));
        expect(backups.length).toBeLessThanOrEqual(15);
      }
    }),
    { numRuns: 20 },
  );
});
