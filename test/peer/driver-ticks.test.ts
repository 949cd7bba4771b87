// The driver and time: what a tick says.

import { expect, test, vi } from 'vitest';
import { asRequestId, asStoreId } from '../../raft/types.ts';
import { limits } from '../../src/lib/limits.ts';
import { Driver } from '../../src/server/peer/driver.ts';
import { peerLimits } from '../../src/server/peer/limits.ts';
import type { LogStore } from '../../src/server/peer/ports.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { config, TestNode } from '../raft/node.ts';
import { b, heartbeat } from '../raft/three.ts';

/** A clock on which a process can sleep between two turns of its loop. */
class StallingClock extends FakeClock {
  sleptMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.sleptMs;
  }
}

function makeDriver(onStall: (ms: number) => void = () => undefined, names = ['a', 'b', 'c']) {
  const clock = new StallingClock();
  const { raft } = new TestNode('a', { names });
  const ignore = (): void => undefined;
  const events = {
    send: ignore,
    apply: () => true,
    onProposal: ignore,
    onRead: ignore,
    onStatus: ignore,
    onTransfer: ignore,
    onDiskStalled: ignore,
    onStall,
    onChange: ignore,
    sendSnapshot: ignore,
    install: () => Promise.resolve(),
    onInstalled: () => undefined,
    discard: ignore,
  };
  const log: Pick<LogStore, 'persist' | 'read'> = {
    persist: () => Promise.resolve(),
    read: () => Promise.resolve([]),
  };
  const onFatal = (error: unknown): never => {
    throw error;
  };
  const driver = new Driver({ raft, clock, log: log as LogStore, events: { ...events, onFatal } });
  return { clock, raft, driver };
}

test('a process that stood still says for how long, once', () => {
  const stalls: number[] = [];
  const { clock, driver } = makeDriver((ms) => stalls.push(ms));
  driver.start();
  clock.advance(1_000);
  expect(stalls).toEqual([]);
  clock.sleptMs = peerLimits.stallMs + 50;
  clock.advance(1_000);
  expect(stalls).toEqual([peerLimits.stallMs + 50]);
  driver.stop();
});

test('a tick says when it is taken, not when it was queued', () => {
  const { clock, raft, driver } = makeDriver();
  const step = vi.spyOn(raft, 'step');
  const queuedMs = clock.monotonicMs();
  driver.start();
  clock.sleptMs = 3_000;
  clock.settle();
  expect(step).toHaveBeenCalledExactlyOnceWith({ kind: 'tick', now: queuedMs + 3_000 });
  driver.stop();
});

test('what is queued alone, and taken late, brings the time with it', () => {
  const { clock, raft, driver } = makeDriver();
  driver.start();
  clock.settle();
  const step = vi.spyOn(raft, 'step');
  driver.notify({ kind: 'peerLost', storeId: asStoreId('b') });
  clock.sleptMs = 3_000;
  clock.settle();
  expect(step.mock.calls.map(([input]) => input.kind)).toEqual(['peerLost', 'tick']);
  expect(step).toHaveBeenLastCalledWith({ kind: 'tick', now: clock.monotonicMs() });
  driver.stop();
});

/** Counts the ticks that `raft` takes while `pass` runs. */
function ticksOf(raft: TestNode['raft'], pass: () => void): number {
  const step = vi.spyOn(raft, 'step');
  pass();
  const ticks = step.mock.calls.filter(([input]) => input.kind === 'tick').length;
  step.mockRestore();
  return ticks;
}

test('an idle follower ticks once for each heartbeat, and at the usual pace when they stop', () => {
  const stalls: number[] = [];
  const { clock, raft, driver } = makeDriver((ms) => stalls.push(ms));
  const beat = (times: number): void => {
    for (let round = 1; round <= times; round += 1) {
      clock.advance(config.heartbeatMs);
      driver.tryPush({ kind: 'receive', message: heartbeat(b, 1, round) });
      clock.settle();
    }
  };
  driver.start();
  beat(peerLimits.restAfterMs / config.heartbeatMs + 2);
  expect(ticksOf(raft, () => beat(10))).toBe(10);
  clock.advance(config.heartbeatMs + limits.tickMs + 1);
  expect(ticksOf(raft, () => clock.advance(10 * limits.tickMs))).toBe(10);
  expect(stalls).toEqual([]);
  driver.stop();
});

test('an idle leader ticks once for each heartbeat, and at the usual pace from the next request on', async () => {
  const { clock, raft, driver } = makeDriver(undefined, ['a']);
  driver.start();
  for (let ms = 0; ms < config.electionMaxMs + 2 * peerLimits.restAfterMs; ms += limits.tickMs) {
    clock.advance(limits.tickMs);
    await Promise.resolve(); // its writes end
  }
  expect(raft.status().mayControl).toBe(true);
  expect(ticksOf(raft, () => clock.advance(10 * (config.heartbeatMs + 1)))).toBe(10);
  driver.tryPush({ kind: 'read', requestId: asRequestId(1) });
  clock.settle();
  expect(ticksOf(raft, () => clock.advance(10 * limits.tickMs))).toBe(10);
  driver.stop();
});
