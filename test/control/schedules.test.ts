// Schedules through outages and wrong clocks. The world begins at 00:00:30.

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { jobLimits } from '../../src/lib/limits.ts';
import { planTicks } from '../../src/server/control/jobs/ticks.ts';
import { applyingJobs } from '../protocol/job-manifests.ts';
import { JobWorld } from './job-world.ts';

const minutely = { schedule: '* * * * *', overlap: 'allow' };
const year = 365 * 86_400;
const fired = ({ state }: JobWorld) => state.runsOf('a').map(({ spec }) => spec.tick?.slice(11, 16));
const missed = (world: JobWorld) =>
  world.job('a').status.missed.map(({ tick, reason }) => `${tick.slice(11, 16)} ${reason}`);

test('a tick is missed while the run before is active', async () => {
  const world = await JobWorld.with({ a: { schedule: '* * * * *' } });
  expect(world.why('a').summary).toBe('its next tick is at 2030-01-01T00:01:00.000Z');
  await world.pass(120);
  await world.exit('a-1', 0);
  await world.pass(30);
  expect([fired(world), missed(world)]).toEqual([['00:01', '00:03'], ['00:02 Overlap']]);
  expect(world.events).toContain('TickMissed');
});

test('a second command for the same tick is refused', async () => {
  const world = await JobWorld.with({ a: minutely });
  const command = {
    ...present(planTicks(world.job('a'), world.wallMs + 30_000).command, 'a tick is due'),
    fence: world.lab.fence,
  };
  expect([world.lab.refusal(command), world.lab.refusal(command)]).toEqual([undefined, 'STALE']);
});

test.each([
  [100, ['00:03'], ['00:01 TooLate', '00:02 Superseded']],
  [10, [], ['00:01 TooLate', '00:02 TooLate', '00:03 TooLate']],
])(
  'after an outage, the latest tick fires if it is at most %i s late',
  async (startWithinSeconds, runs, reports) => {
    const world = await JobWorld.with({ a: { ...minutely, startWithinSeconds } });
    await world.jump(180);
    expect([fired(world), missed(world)]).toEqual([runs, reports]);
  },
);

test('startWithinSeconds ends the wait for a node, and binds the agent', async () => {
  const world = await JobWorld.with({ a: { ...minutely, startWithinSeconds: 10 } }, []);
  await world.pass(90);
  await world.connect('n1');
  expect(world.status('a-1')).toMatchObject({ state: 'failed', reason: 'TOO_LATE', attempts: 0 });
  expect(world.attempts('a-2')[0]?.spec.workload.run?.startBy).toBe('2030-01-01T00:02:10.000Z');
});

test('a schedule goes on after a clock that was a year ahead, and so does one that is applied later', async () => {
  const world = await JobWorld.with({ a: minutely });
  await world.jump(year);
  expect(world.job('a').status.missed[0]?.since).toBe('2030-01-01T00:01:00.000Z');
  await world.submit(applyingJobs({ during: minutely }));
  await world.jump(-year);
  await world.submit(applyingJobs({ later: minutely }));
  await world.pass(90);
  expect(fired(world)).toEqual(['00:00', '00:01', '00:02']);
  expect([world.job('during').status.runs, world.job('later').status.runs]).toEqual([2, 2]);
});

test('a clock that goes back repeats no tick', async () => {
  const world = await JobWorld.with({ a: minutely });
  await world.pass(180);
  await world.jump(-180);
  expect(world.why('a').summary).toContain('check the clocks');
  await world.pass(240);
  expect(fired(world)).toEqual(['00:01', '00:02', '00:03', '00:04']);
});

test('a changed schedule does not catch up on its past', async () => {
  const world = await JobWorld.with({ a: { schedule: '@daily' } });
  await world.jump(3_600);
  await world.submit(applyingJobs({ a: minutely }));
  await world.pass(30);
  expect([fired(world), missed(world)]).toEqual([['01:01'], []]);
});

test('whatever the clock does, no tick fires twice, and the controller comes to rest', async () => {
  const { wallMs, state } = await JobWorld.with({ a: minutely });
  const minutes = fc.array(fc.integer({ min: -60, max: 60 }), { minLength: 30, maxLength: 60 });
  const property = fc.property(minutes, (offsets) => {
    const job = structuredClone(present(state.table('job').get('a'), 'it was applied'));
    const ticks: string[] = [];
    for (const now of offsets.map((offset) => wallMs + offset * 60_000)) {
      const { command } = planTicks(job, now);
      if (command === undefined) continue;
      if (command.due !== undefined) ticks.push(command.due);
      Object.assign(job.status, { settled: command.settled, nextTick: command.nextTick });
      expect(command.settled.length).toBeLessThanOrEqual(jobLimits.periodsMax);
      expect(planTicks(job, now).nextMs).toBeGreaterThan(now);
    }
    expect(new Set(ticks).size).toBe(ticks.length);
  });
  fc.assert(property, { numRuns: 30 });
});

test('100 schedules write nothing between their ticks', async () => {
  const names = Array.from({ length: 100 }, (_, at) => `job-${at}`);
  const world = await JobWorld.with(
    Object.fromEntries(names.map((name) => [name, { schedule: '*/5 * * * *' }])),
  );
  const { appliedIndex } = world.state;
  await world.pass(269);
  expect(world.state.appliedIndex).toBe(appliedIndex);
  await world.pass(1);
  expect(world.state.assignments.size).toBe(100);
});
