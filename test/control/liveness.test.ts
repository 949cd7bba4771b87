import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { NodeState } from '../../src/model/objects.ts';
import { Liveness } from '../../src/server/control/liveness.ts';
import { Lab } from '../state/lab.ts';

const { nodeUnknownMs, nodeDownMs } = limits;
const tickMs = 100;

/** Ticks evenly from one moment to another, and says which states were asked for, and when. */
class Watch {
  readonly lab = new Lab();
  liveness: Liveness;
  now = 0;

  constructor() {
    this.lab.register('node1');
    this.liveness = new Liveness({ monotonicMs: 0, wallMs: this.lab.time });
  }

  until(endMs: number, heard = false): [number, NodeState][] {
    const turns: [number, NodeState][] = [];
    while (this.now < endMs) {
      this.now += tickMs;
      if (heard) this.liveness.heartbeat('node1', this.now);
      turns.push(...this.tick());
    }
    return turns;
  }

  tick(): [number, NodeState][] {
    return this.liveness.tick(this.now, this.lab.state.nodes.values()).map((command) => {
      this.lab.run({ ...command, fence: this.lab.fence });
      return [this.now, command.state];
    });
  }
}

test('a node that is heard stays ready, and nothing is asked for', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  expect(watch.until(60_000, true)).toEqual([]);
});

test('a silent node is unknown, then down, each said once', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  watch.until(5_000, true);
  expect(watch.until(60_000)).toEqual([
    [5_000 + nodeUnknownMs + tickMs, 'unknown'],
    [5_000 + nodeDownMs + tickMs, 'down'],
  ]);
});

test('a change that was refused is asked for again', () => {
  const watch = new Watch();
  watch.until(nodeUnknownMs);
  watch.now += tickMs;
  const ask = () => watch.liveness.tick(watch.now, watch.lab.state.nodes.values());
  expect(ask()).toMatchObject([{ state: 'unknown' }]);
  expect(ask()).toMatchObject([{ state: 'unknown' }]);
});

test('an unknown node that is heard again is ready; one that is down is not', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  watch.until(nodeUnknownMs + tickMs);
  expect(watch.until(nodeUnknownMs + 2 * tickMs, true)).toEqual([[nodeUnknownMs + 2 * tickMs, 'ready']]);
  watch.until(60_000);
  expect(watch.lab.node('node1').status.state).toBe('down');
  expect(watch.until(70_000, true)).toEqual([]);
});

test('heartbeats count only while a session is open', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  watch.liveness.sessionClosed('node1');
  expect(watch.liveness.sessions.size).toBe(0);
  expect(watch.until(nodeUnknownMs + tickMs, true)).toMatchObject([[nodeUnknownMs + tickMs, 'unknown']]);
});

test('a new leader gives every node a full grace, and takes none for alive that it did not hear', () => {
  const watch = new Watch();
  expect(watch.until(60_000)).toEqual([
    [nodeUnknownMs + tickMs, 'unknown'],
    [nodeDownMs + tickMs, 'down'],
  ]);
});

test.each([
  { silentMs: 0, leftMs: nodeDownMs - nodeUnknownMs },
  { silentMs: 1_000, leftMs: nodeDownMs - nodeUnknownMs - 1_000 },
  { silentMs: 3_600_000, leftMs: nodeUnknownMs },
  { silentMs: -3_600_000, leftMs: nodeDownMs - nodeUnknownMs }, // another clock than that of the last leader
])(
  'a node that was unknown for $silentMs ms under the last leader is down after $leftMs ms under the next',
  ({ silentMs, leftMs }) => {
    const watch = new Watch();
    watch.lab.nodeState('node1', 'unknown');
    watch.liveness = new Liveness({ monotonicMs: 0, wallMs: watch.lab.time + silentMs });
    expect(watch.until(60_000)).toEqual([[leftMs + tickMs, 'down']]);
  },
);

test('a dead node is given up however often the leader sleeps', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  const states: NodeState[] = [];
  for (let sleeps = 0; sleeps < 6; sleeps += 1) {
    states.push(...watch.until(watch.now + 3_000).map(([, state]) => state));
    watch.now += 5_000;
    states.push(...watch.tick().map(([, state]) => state));
  }
  expect(states).toEqual(['unknown', 'down']);
});

test('a leader that slept gives every node a full grace', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  watch.until(1_000, true);
  watch.now += 3_600_000;
  expect(watch.tick()).toEqual([]);
  const wokenMs = watch.now;
  expect(watch.until(wokenMs + nodeUnknownMs)).toEqual([]);
  expect(watch.until(wokenMs + nodeUnknownMs + tickMs)).toMatchObject([[watch.now, 'unknown']]);
});

test('a tick that is a little late is no sleep', () => {
  const watch = new Watch();
  watch.liveness.sessionOpened('node1', 0);
  const turns: [number, NodeState][] = [];
  while (watch.now < nodeDownMs * 2) {
    watch.now += nodeUnknownMs / 2;
    turns.push(...watch.tick());
  }
  expect(turns.map(([, state]) => state)).toEqual(['unknown', 'down']);
});
