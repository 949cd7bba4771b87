import { getEventListeners } from 'node:events';
import { setImmediate, setTimeout as nodeSleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { systemClock, unrefClock } from '../../src/lib/clock.ts';
import { sleep, until } from '../../src/lib/until.ts';
import { FakeClock } from './fake-clock.ts';

/** Moves the clock in steps of 10 ms, and lets promises settle after each. */
async function pass(clock: FakeClock, ms: number): Promise<void> {
  await setImmediate();
  for (let passedMs = 0; passedMs < ms; passedMs += 10) {
    clock.advance(10);
    await setImmediate();
  }
}

test('a sleep ends after its delay, and leaves no listener on the signal', async () => {
  const clock = new FakeClock();
  const { signal } = new AbortController();
  let isOver = false;
  void sleep(100, { clock, signal }).then(() => (isOver = true));
  await pass(clock, 90);
  expect(isOver).toBe(false);
  await pass(clock, 10);
  expect(isOver).toBe(true);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test.each(['before', 'during'])(
  "an abort %s a sleep leaves no timer, and gives Node's error",
  async (when) => {
    const clock = new FakeClock();
    const stop = new AbortController();
    if (when === 'before') stop.abort('stopped');
    const sleeping = sleep(100, { clock, signal: stop.signal });
    stop.abort('stopped');
    const [own, nodes] = await Promise.all(
      [sleeping, nodeSleep(100, undefined, { signal: stop.signal })].map((one) =>
        one.catch(({ name, code, message, cause }: NodeJS.ErrnoException) => ({
          name,
          code,
          message,
          cause,
        })),
      ),
    );
    expect(own).toEqual(nodes);
    expect(own).toMatchObject({ name: 'AbortError', cause: 'stopped' });
    expect(clock.timers).toBe(0);
  },
);

test.each([
  ['the system clock keeps', systemClock, 1],
  ['the unref clock does not keep', unrefClock, 0],
])('a sleep on %s the process alive', async (_name, clock, added) => {
  const countTimers = (): number =>
    process.getActiveResourcesInfo().filter((one) => one === 'Timeout').length;
  const before = countTimers();
  const sleeping = sleep(1, { clock });
  expect(countTimers() - before).toBe(added);
  await sleeping;
});

test.each([true, 0, '', null])('%j is a result, and needs no timer', async (result) => {
  expect(await until(() => result, { clock: new FakeClock() })).toBe(result);
});

test('false and undefined are probed again, by default every 50 ms', async () => {
  const clock = new FakeClock();
  const results = [false, undefined, 'ready'];
  const waiting = until(async () => results.shift(), { clock });
  await pass(clock, 90);
  expect(results).toEqual(['ready']);
  await pass(clock, 10);
  expect(await waiting).toBe('ready');
});

test.each([
  [0, [0]],
  [200, [0, 100, 200]],
  [250, [0, 100, 200, 300]],
])('with a timeout of %i ms it probes at %j, and then gives up', async (timeoutMs, expected) => {
  const clock = new FakeClock();
  const startMs = clock.monotonicMs();
  const times: number[] = [];
  const waiting = until(() => void times.push(clock.monotonicMs() - startMs), {
    clock,
    everyMs: 100,
    timeoutMs,
  });
  await pass(clock, 500);
  expect(await waiting).toBeUndefined();
  expect(times).toEqual(expected);
});

test('the last probe counts, even if the process was paused beyond the deadline', async () => {
  const clock = new FakeClock();
  const results = [false, true];
  const waiting = until(() => results.shift(), { clock, timeoutMs: 100 });
  await setImmediate();
  clock.skip(60_000);
  expect(await waiting).toBe(true);
});

test('an abort ends the wait between two probes', async () => {
  const clock = new FakeClock();
  const stop = new AbortController();
  const waiting = until(() => false, { clock, signal: stop.signal });
  await pass(clock, 70);
  stop.abort();
  await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
  expect(clock.timers).toBe(0);
});

test('an error of the probe ends the wait', async () => {
  await expect(until(() => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
});
