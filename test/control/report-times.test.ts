// The ages of copies under wrong clocks of owners, holders and leaders.

import { expect, test } from 'vitest';
import { VolumeStates } from '../../src/features/volumes/control/states.ts';
import { nowForAgesMs } from '../../src/model/volumes/ages.ts';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { CopyWorld } from './copy-world.ts';

const yearMs = 365 * 86_400_000;
const startMs = Date.parse('2030-01-01T00:00:00Z');
const volume = { name: 'db', uid: 'u' };
const empty = {
  directories: [],
  missing: [],
  copies: [],
  kept: [],
  fences: [],
  progress: [],
  warnings: [],
  results: [],
};

/** A leader. All clocks are given by how far they are ahead of the true time. */
class Leader {
  nowMs = 1e6;
  aheadMs = 0;
  readonly states = new VolumeStates({
    monotonicMs: () => this.nowMs,
    wallMs: () => startMs + this.nowMs + this.aheadMs,
  });

  /** In seconds. */
  get age(): number | 'unknown' {
    const time = this.states.current.get('holder')?.copies[0]?.generation.time ?? '';
    if (this.states.times.isAgeUnknown('holder', volume.uid)) return 'unknown';
    return (this.states.wallMs() - Date.parse(time)) / 1_000;
  }

  /** The holder reports a copy from `seconds` ago. */
  report(seconds: number, { owner = 0, holder = 0, isMeasured = true, number = 1 }): void {
    const time = new Date(startMs + this.nowMs - seconds * 1_000 + owner).toISOString();
    const copy = { ...volume, generation: { epoch: 1, number, time } };
    const state: VolumeState = {
      ...empty,
      clock: { wallMs: startMs + this.nowMs + holder, uptimeMs: 5_000_000 },
      copies: [isMeasured ? { ...copy, uptimeMs: 5_000_000 - seconds * 1_000 } : copy],
    };
    this.states.onReport('holder', state);
  }
}

const offsets = [-3 * yearMs, 0, 3 * yearMs];

test('a leader that has never met the owner knows the age, whatever the three clocks say', () => {
  for (const owner of offsets)
    for (const holder of offsets)
      for (const aheadMs of offsets) {
        const leader = Object.assign(new Leader(), { aheadMs });
        leader.report(40, { owner, holder });
        expect(leader.age).toBe(40);
      }
});

test('the delay of a report does not make a copy look newer than it is', () => {
  const leader = new Leader();
  const time = new Date(leader.states.wallMs()).toISOString();
  const copy = { ...volume, generation: { epoch: 1, number: 1, time }, uptimeMs: 5_000 };
  const clock = { wallMs: leader.states.wallMs(), uptimeMs: 5_000 };
  leader.nowMs += 500;
  leader.states.onReport('holder', { ...empty, clock, copies: [copy] });
  expect(leader.age).toBe(0.5);
});

test("a step of the leader's clock changes no age", () => {
  const leader = new Leader();
  leader.report(40, {});
  leader.aheadMs = 3 * yearMs;
  leader.states.onContact('holder');
  expect(leader.age).toBe(40);
});

test.each(offsets)('the age outlasts a reboot of the holder into a clock that is %d ms off', (holder) => {
  const leader = new Leader();
  leader.report(40, { owner: -yearMs });
  leader.states.onDisconnected('holder');
  leader.nowMs += 60_000;
  leader.report(3_000, { owner: -yearMs, holder, isMeasured: false }); // The date on its disk is older.
  expect(leader.age).toBe(100);
});

test.each([
  [{}, 0, 600],
  [{ holder: -3 * yearMs }, 0, 600],
  [{}, -3 * yearMs, 600],
  [{ holder: 60_000 }, 0, 660],
  [{ owner: 3 * yearMs }, 0, 'unknown'],
])('without a measurement, %j and a leader %d ms off give %s', (clocks, aheadMs, age) => {
  const leader = Object.assign(new Leader(), { aheadMs });
  leader.report(600, { ...clocks, isMeasured: false });
  expect(leader.age).toBe(age);
});

test.each(offsets)('kept data that a clock %d ms off has dated takes its place in the history', (off) => {
  const leader = new Leader();
  const timeAt = (aheadMs: number): string => new Date(startMs + aheadMs).toISOString();
  const entry = { ...volume, id: 'a', reason: 'failover', cause: 'collapse', path: '/' } as const;
  leader.states.onContact('holder', startMs + leader.nowMs + off);
  leader.states.onReport('holder', {
    ...empty,
    kept: [timeAt(off), timeAt(0)].map((time) => Object.assign({ time }, entry)),
  });
  expect(leader.states.current.get('holder')?.kept.map(({ time }) => time)).toEqual([timeAt(0), timeAt(0)]);
});

test("a reader with another clock counts the ages from the leader's time", async () => {
  const world = await CopyWorld.with();
  const { asOf } = world.status();
  const nowMs = world.lab.time;
  expect([yearMs, 5_000].map((off) => nowForAgesMs(asOf, nowMs + off) - nowMs)).toEqual([0, 5_000]);
});

const automatic = { volumes: [{ name: 'data', failover: { afterSeconds: 10, maxAgeSeconds: 100 } }] };

test('a copy from the future is not taken for a fresh one', async () => {
  const world = await CopyWorld.with(automatic);
  const [holder = ''] = world.copies();
  world.lagging.add(holder);
  await world.pass(200); // A short lag that the leader has measured would bound the loss.
  for (const { generation } of world.disk(holder).copies.values())
    generation.time = '2099-01-01T00:00:00.000Z';
  world.kill('n1');
  await world.pass(60);
  expect([world.status().node, world.status().warnings]).toEqual(['n1', [expect.stringMatching(/unknown/)]]);
});

test('a new leader whose clock is ahead does not take an old copy for a fresh one', async () => {
  const world = await CopyWorld.with(automatic);
  const [holder = ''] = world.copies();
  world.lagging.add(holder);
  await world.pass(200);
  world.kill('n1');
  await world.pass(30);
  world.lab.time += yearMs;
  for (const { generation } of world.disk(holder).copies.values())
    generation.time = new Date(Date.parse(generation.time) + yearMs).toISOString();
  world.newTerm();
  await world.pass(60);
  expect(world.status().node).toBe('n1');
});
