// When a replica is ready, and when it must be started again: with a clock and a replica that the test plays.

import { expect, test } from 'vitest';
import { ReplicaHealth, type KnownHealth } from '../../../agent/checks/replica-health.ts';
import type { ImageCheck } from '../../../agent/runtimes/runtime.ts';
import type { Health } from '../../../src/model/services/health.ts';
import { FakeClock } from '../../lib/fake-clock.ts';
import { broken, ok, ScriptedProbe } from './scripted-probe.ts';

const fresh: KnownHealth = { ready: false, hasLived: false };

function rig(
  health: Health | undefined,
  options: {
    known?: KnownHealth;
    ageMs?: number;
    ports?: boolean;
    canAsk?: boolean;
    isAwaited?: boolean;
    imageCheck?: ImageCheck;
  } = {},
  clock = new FakeClock(),
) {
  const startMs = clock.monotonicMs();
  const probe = new ScriptedProbe(clock, broken);
  const port = new ScriptedProbe(clock, broken);
  const reports: [number, boolean | undefined, string | undefined, boolean][] = [];
  const known: KnownHealth[] = [];
  const unhealthy: string[] = [];
  const seconds = (): number => Math.floor((clock.monotonicMs() - startMs) / 1_000);
  const replica = new ReplicaHealth(health, {
    clock,
    fraction: () => 0,
    isAwaited: () => options.isAwaited === true,
    probeOf: () => (options.canAsk === false ? undefined : probe),
    portProbe: options.ports === false ? undefined : port,
    imageCheck: options.imageCheck,
    ageMs: options.ageMs ?? 0,
    known: options.known ?? fresh,
    onReport: () => {
      const { ready, failure, isOverdue } = replica.report;
      reports.push([seconds(), ready, failure, isOverdue]);
    },
    onKnown: (one) => known.push(one),
    onUnhealthy: (message) => unhealthy.push(message),
  });
  return { clock, probe, port, replica, reports, known, unhealthy };
}

const http = { http: '/' };

test('without a ready check, a replica is ready when its first port accepts a connection', () => {
  const { clock, port, replica, reports } = rig(undefined);
  clock.advance(3_000);
  expect(replica.report.ready).toBe(false);
  port.answer = ok;
  clock.advance(2_000);
  expect(reports).toEqual([[3, true, undefined, false]]);
  expect(clock.timers).toBe(0);
});

test('without a ready check, a replica whose port stays closed is ready 10 s after its start', () => {
  const { clock, reports, replica } = rig(undefined, { ageMs: 4_000 });
  clock.advance(5_999);
  expect(replica.report.ready).toBe(false);
  clock.advance(1);
  expect(reports).toEqual([[6, true, undefined, false]]);
  expect(clock.timers).toBe(0);
});

test.each([undefined, { ready: http }])(
  'a replica that requests wait for is found ready at once: %j',
  (health) => {
    const { clock, probe, port, replica } = rig(health, { isAwaited: true });
    clock.advance(3_000);
    probe.answer = ok;
    port.answer = ok;
    clock.advance(20);
    expect(replica.report.ready).toBe(true);
  },
);

test('a replica without ports and checks is ready from the start, and is asked nothing', () => {
  const { clock, replica, known } = rig(undefined, { ports: false });
  expect(replica.report.ready).toBe(true);
  expect(known).toEqual([{ ready: true, hasLived: false }]);
  expect(clock.timers).toBe(0);
});

test('a replica is unready while its network has a fault, and is not restarted', () => {
  const { replica, reports, known, unhealthy } = rig(undefined, { ports: false });
  for (const fault of ['blocked', 'blocked', undefined]) replica.setPathFault(fault);
  expect(reports).toEqual([
    [0, false, 'blocked', true],
    [0, true, undefined, false],
  ]);
  expect(known.filter(({ ready }) => ready !== true)).toEqual([]);
  expect(unhealthy).toEqual([]);
});

test('a replica that starts is asked often, and later every `everySeconds`', () => {
  const { clock, probe, reports } = rig({ ready: { ...http, everySeconds: 20 } });
  clock.advance(2_000);
  expect(probe.askedMs.length).toBeGreaterThan(5);
  probe.answer = ok;
  clock.advance(1_500);
  expect(reports).toEqual([[expect.any(Number), true, undefined, false]]);
  const asked = probe.askedMs.length;
  clock.advance(100_000);
  expect(probe.askedMs.length).toBe(asked + 5);
});

test('a ready check turns `ready` to false at its third failure in a row, and to true at its next success', () => {
  const { clock, probe, reports } = rig({ ready: http }, { known: { ready: true, hasLived: false } });
  probe.answer = ok;
  clock.advance(7_000);
  for (const answer of [broken, ok, broken, broken, broken]) {
    probe.answer = answer;
    clock.advance(5_000);
  }
  expect(reports).toEqual([[30, false, 'GET / on port 1 answered 503 three times', true]]);
  probe.answer = ok;
  clock.advance(5_000);
  expect(reports.slice(1)).toEqual([[33, true, undefined, false]]);
});

test('a check without an answer fails after `timeoutSeconds`', () => {
  const check = { ...http, timeoutSeconds: 1, failures: 1 };
  const { clock, probe, reports } = rig({ ready: check }, { known: { ready: true, hasLived: false } });
  probe.answer = undefined;
  clock.advance(6_000);
  expect(reports.map(([, ready, failure]) => [ready, failure])).toEqual([
    [false, 'GET / on port 1 gave no answer within 1 s'],
  ]);
  clock.advance(10_000);
  expect(probe.open).toBeLessThanOrEqual(1);
});

test('a check with `successes` passes after as many in a row', () => {
  const { clock, probe, replica } = rig({ ready: { ...http, successes: 3 } });
  for (const answer of [ok, ok, broken, ok, ok]) {
    probe.answer = answer;
    const asked = probe.askedMs.length;
    while (probe.askedMs.length === asked) clock.advance(10);
    clock.advance(1);
  }
  expect(replica.report.ready).toBe(false);
  probe.answer = ok;
  clock.advance(5_000);
  expect(replica.report.ready).toBe(true);
});

test('a replica that never becomes ready is reported when its time for the start is over', () => {
  const { clock, reports, replica } = rig({ ready: http, startSeconds: 20 });
  clock.advance(9_000);
  expect(reports).toEqual([]);
  expect(replica.report.failure).toBe('GET / on port 1 answered 503 three times');
  clock.advance(100_000);
  expect(reports.map(([second, ready, , isOverdue]) => [second, ready, isOverdue])).toEqual([
    [10, false, false],
    [20, false, true],
  ]);
});

/** Node's timers may be a fraction of a millisecond early. */
class EarlyClock extends FakeClock {
  override after(delayMs: number, callback: () => void): () => void {
    return super.after(delayMs > 1 ? delayMs - 0.5 : delayMs, callback);
  }
}

test('it is reported also if the timer of the agent is early', () => {
  const { clock, reports } = rig({ ready: http, startSeconds: 20 }, {}, new EarlyClock());
  clock.advance(100_000);
  expect(reports.at(-1)).toEqual([20, false, expect.any(String), true]);
});

test('another reason is reported, but an unchanged one never again', () => {
  const { clock, probe, reports } = rig({ ready: http }, { known: { ready: true, hasLived: false } });
  clock.advance(11_000);
  probe.answer = { passed: false, words: 'answered 500' };
  clock.advance(600_000);
  expect(reports).toEqual([
    [10, false, 'GET / on port 1 answered 503 three times', true],
    [20, false, 'GET / on port 1 failed four times: it answered 500 last', true],
  ]);
});

test('a live check counts from its first success on', () => {
  const { clock, probe, unhealthy, known } = rig({ live: http, startSeconds: 3_600 }, { ports: false });
  clock.advance(60_000);
  probe.answer = ok;
  clock.advance(6_000);
  expect(known.at(-1)).toEqual({ ready: true, hasLived: true });
  probe.answer = undefined;
  clock.advance(11_000);
  expect(unhealthy).toEqual([]);
  clock.advance(5_000);
  expect(unhealthy).toEqual(['GET / on port 1 gave no answer within 2 s three times']);
  expect([clock.timers, probe.open]).toEqual([0, 0]);
});

test('a live check that never passes counts when the time for the start is over', () => {
  const { clock, unhealthy } = rig({ live: http, startSeconds: 30 }, { ports: false });
  clock.advance(29_999);
  expect(unhealthy).toEqual([]);
  clock.advance(5_000);
  expect(unhealthy).toEqual(['GET / on port 1 answered 503 seven times']);
});

test('what an earlier agent knew goes on: a ready replica stays ready, and its live check counts at once', () => {
  const health = { ready: http, live: http, startSeconds: 3_600 };
  const { clock, replica, unhealthy } = rig(health, { known: { ready: true, hasLived: true }, ageMs: 1_000 });
  clock.advance(9_000);
  expect([replica.report.ready, unhealthy]).toEqual([true, []]);
  clock.advance(5_000);
  expect([replica.report.ready, unhealthy.length]).toEqual([false, 1]);
});

test('a replica of an agent without health checks counts as ready until a check has decided', () => {
  const { clock, replica } = rig({ ready: http }, { known: { ready: undefined, hasLived: false } });
  clock.advance(9_000);
  expect(replica.report.ready).toBeUndefined();
  clock.advance(5_000);
  expect(replica.report).toMatchObject({ ready: false, isOverdue: true });
});

test('a process that cannot be asked counts as one without a ready check', () => {
  const { clock, port, reports } = rig({ ready: { message: 'ready' } }, { canAsk: false });
  port.answer = ok;
  clock.advance(1_000);
  expect(reports).toEqual([[0, true, undefined, false]]);
});

test('changed checks apply at once, and a changed live check gets the time of a start', () => {
  const { clock, probe, replica, unhealthy, reports } = rig({ live: http }, { ports: false });
  probe.answer = ok;
  clock.advance(100_000);
  replica.change({ live: { http: '/typo' }, ready: http, startSeconds: 30 });
  probe.answer = broken;
  clock.advance(29_000);
  expect(reports).toEqual([[110, false, 'GET / on port 1 answered 503 three times', true]]);
  expect(unhealthy).toEqual([]);
  replica.change({ live: http });
  expect(replica.report.ready).toBe(true);
  clock.advance(59_000);
  expect(unhealthy).toEqual([]);
  clock.advance(5_000);
  expect(unhealthy.length).toBe(1);
});

test('the same checks again change nothing', () => {
  const { clock, probe, replica } = rig({ live: http }, { ports: false });
  clock.advance(1_000);
  replica.change({ live: { ...http } });
  expect(probe.askedMs.length).toBe(1);
});

test('a replica is stable while its live check passes', () => {
  const { clock, probe, replica } = rig({ live: http }, { ports: false });
  clock.advance(1_000);
  expect(replica.isStable).toBe(false);
  probe.answer = ok;
  clock.advance(5_000);
  expect(replica.isStable).toBe(true);
});

test('nothing is asked after the end', () => {
  const { clock, probe, replica } = rig({ ready: http, live: http });
  probe.answer = undefined;
  clock.advance(1_000);
  replica.stop();
  expect([clock.timers, probe.open]).toEqual([0, 0]);
});

const imageCheck: ImageCheck = { check: { command: ['check'], everySeconds: 30 }, startSeconds: 120 };

test("an image's check with a long interval finds a starting replica ready within 5 s", () => {
  const { clock, probe, replica } = rig(undefined, { imageCheck });
  clock.advance(100_000);
  expect(replica.report).toMatchObject({ ready: false, isOverdue: false });
  probe.answer = ok;
  clock.advance(5_010);
  expect(replica.report.ready).toBe(true);
});

test("a replica is restarted by its image's check only after it has passed, and not for a missing engine", () => {
  const { clock, probe, replica, unhealthy } = rig(undefined, { imageCheck });
  clock.advance(600_000);
  expect([replica.report.isOverdue, unhealthy]).toEqual([true, []]);
  probe.answer = ok;
  clock.advance(31_000);
  probe.answer = { ...broken, isInconclusive: true };
  clock.advance(600_000);
  expect([replica.report.ready, unhealthy]).toEqual([true, []]);
  probe.answer = broken;
  clock.advance(91_000);
  expect(unhealthy).toEqual(["the image's HEALTHCHECK answered 503 three times"]);
  expect(clock.timers).toBe(0);
});

test("a check in the manifest replaces the image's", () => {
  const { clock, probe, port, replica } = rig(undefined, { imageCheck });
  port.answer = ok;
  clock.advance(1_000);
  expect(replica.report.ready).toBe(false);
  replica.change({ live: http });
  clock.advance(1_000);
  expect([replica.report.ready, probe.answer]).toEqual([true, broken]);
});
