// Both ends of a link over connections that the test stalls, as TCP does under packet loss. No sockets and no real time.

import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { PeerMessage } from '../../src/server/peer/ports.ts';
import type { Connection, ConnectionHandlers } from '../../src/server/transport/connection.ts';
import { encodeFrame, FrameDecoder } from '../../src/server/transport/frames.ts';
import { transportLimits } from '../../src/server/transport/limits.ts';
import { Link } from '../../src/server/transport/link.ts';
import { ManualClock } from './manual-clock.ts';
import { append, heartbeat, TestPeer } from './rig.ts';

const [a, b] = ['a', 'b'].map((id) => new TestPeer({ id, ports: new Map() })) as [TestPeer, TestPeer];

/** One direction of a connection. */
class Pipe {
  /** 0 stalls it. */
  framesPerTick = Infinity;
  isFull = false;
  isHeard = false;
  bytes = 0;
  frames = 0;
  copies = 0;
  reader: ConnectionHandlers | undefined;
  readonly #decoder = new FrameDecoder();

  write(frame: Uint8Array): boolean {
    if (this.isFull) return false;
    this.bytes += frame.length;
    this.frames += 1;
    this.#decoder.push(Buffer.from(frame));
    return true;
  }

  flow(): void {
    for (let i = 0; i < this.framesPerTick; i += 1) {
      const decoded = this.#decoder.next();
      if (decoded.kind !== 'frame') return;
      this.isHeard = true;
      if ((decoded.value as { kind: string }).kind === 'copy') this.copies += 1;
      this.reader?.onFrame(decoded.value);
    }
  }
}

const connectionOf = (out: Pipe, back: Pipe): Connection =>
  ({
    send: (frame) => out.write(frame),
    establish: (handlers) => void (back.reader = handlers),
    takeHeard() {
      const { isHeard } = back;
      back.isHeard = false;
      return isHeard;
    },
    close() {},
  }) satisfies Partial<Connection> as unknown as Connection;

class Pair {
  readonly forth = { control: new Pipe(), data: new Pipe(), snapshot: new Pipe() };
  readonly back = { control: new Pipe(), data: new Pipe(), snapshot: new Pipe() };
  readonly pipes = [...Object.values(this.forth), ...Object.values(this.back)];
  readonly sent: PeerMessage[] = [];
  readonly delivered: PeerMessage[] = [];
  readonly ends: string[] = [];
  readonly clock = new ManualClock();
  readonly #links: readonly Link[];

  constructor() {
    const sides = [
      [a, b, this.forth, this.back],
      [b, a, this.back, this.forth],
    ] as const;
    this.#links = sides.map(
      ([self, other, out, back]) =>
        new Link({
          clock: this.clock,
          self: self.storeId,
          identity: other.identity,
          attempt: 1,
          connections: {
            control: connectionOf(out.control, back.control),
            data: connectionOf(out.data, back.data),
            snapshot: connectionOf(out.snapshot, back.snapshot),
          },
          onMessage: (message) => this.delivered.push(message),
          onEnd: (reason) => this.ends.push(reason),
        }),
    );
    for (const link of this.#links) link.start();
  }

  send(message: PeerMessage): void {
    if (this.#links[0]!.send(message)) this.sent.push(message);
  }

  append(count: number, bytes = 100): void {
    for (let i = 0; i < count; i += 1) this.send(append(a, b, this.sent.length + 1, bytes));
  }

  /** As a leader and its follower: an append, a heartbeat and an answer every 100 ms. */
  converse(ms: number, appends = 1): void {
    for (let passed = 0; passed < ms; passed += 100) {
      this.append(appends);
      this.send(heartbeat(a, b, passed));
      this.pass(50);
      this.#links[1]!.send(heartbeat(b, a, passed));
      this.pass(50);
    }
  }

  /** Three heartbeats without an answer. */
  raiseAlert(): void {
    for (let round = 0; round < transportLimits.detourUnansweredMax; round += 1) {
      this.send(heartbeat(a, b, round));
      this.pass(100);
    }
  }

  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += transportLimits.detourTickMs) {
      this.clock.advance(transportLimits.detourTickMs);
      for (const pipe of this.pipes) pipe.flow();
    }
  }
}

function stall(...pipes: readonly Pipe[]): void {
  for (const pipe of pipes) pipe.framesPerTick = 0;
}

test('messages keep arriving while one connection works in each direction', () => {
  const pair = new Pair();
  stall(pair.forth.control, pair.forth.data, pair.back.data, pair.back.snapshot);
  pair.raiseAlert();
  expect(pair.delivered).toEqual(pair.sent);
  for (let round = 1; round <= 40; round += 1) {
    pair.send(heartbeat(a, b, round));
    pair.append(5);
    pair.pass(200);
    expect(pair.delivered).toHaveLength(pair.sent.length);
  }
  expect(pair.delivered).toEqual(pair.sent);
  expect(pair.ends).toEqual([]);
});

/** Timers and frames of ten seconds of conversation, beside the messages and the regular pings. */
function overheadOf(pair: Pair, appends: number): { timers: number; frames: number } {
  const after = vi.spyOn(pair.clock, 'after');
  const frames = (): number => pair.pipes.reduce((sum, pipe) => sum + pipe.frames, 0);
  const before = frames();
  pair.converse(10_000, appends);
  const pings = (2 * 10_000) / transportLimits.linkPingMs;
  return {
    timers: after.mock.calls.length - pings,
    frames: frames() - before - 100 * (appends + 2) - 3 * pings,
  };
}

test.each([0, 100])(
  'a healthy link with %i appends per heartbeat has no timer and no frame more (D4)',
  (appends) => {
    expect(overheadOf(new Pair(), appends)).toEqual({ timers: 0, frames: 0 });
  },
);

test('a stall of entries alone is found by the next ping, and its alert ends (D4)', () => {
  const pair = new Pair();
  pair.converse(2_000, 100); // more than is kept
  stall(pair.forth.data);
  pair.append(1);
  const stalled = pair.sent.at(-1);
  pair.converse(transportLimits.linkPingMs + 500);
  expect(pair.delivered.slice(-100)).toContainEqual(stalled);
  pair.forth.data.framesPerTick = Infinity;
  pair.converse(transportLimits.detourAlertMs + 2 * transportLimits.linkPingMs);
  expect(overheadOf(pair, 1)).toEqual({ timers: 0, frames: 0 });
});

test('messages arrive once and in order, whatever stalls or overflows (D1)', () => {
  const state = fc.record({
    framesPerTick: fc.constantFrom(0, 0, 1, Infinity),
    isFull: fc.constantFrom(false, false, true),
  });
  const step = fc.tuple(fc.nat(5), state, fc.constantFrom(1, 10, 100, 3_000, transportLimits.detourBytesMax));
  fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 35 }), (steps) => {
      const pair = new Pair();
      pair.raiseAlert();
      for (const [i, change, bytes] of steps) {
        Object.assign(pair.pipes[i]!, change);
        pair.append(1, bytes);
        pair.pass(100);
      }
      for (const pipe of pair.pipes) pipe.framesPerTick = Infinity;
      pair.pass(100);
      expect(Buffer.compare(encodeFrame(pair.delivered), encodeFrame(pair.sent))).toBe(0);
    }),
  );
});

test('a paused peer gets one window of copies, and keeps its link (D2)', () => {
  const pair = new Pair();
  stall(...pair.pipes);
  pair.append(300);
  pair.raiseAlert();
  pair.pass(4_000);
  expect(pair.forth.control.bytes).toBeGreaterThan(transportLimits.detourBytesMax);
  expect(pair.forth.control.bytes).toBeLessThan(1.5 * transportLimits.detourBytesMax);
  expect(pair.ends).toEqual([]);
});

test('a slow connection that advances causes no copies (D3)', () => {
  const pair = new Pair();
  pair.forth.data.framesPerTick = 1;
  pair.append(100);
  pair.pass(6_000);
  expect(pair.delivered).toHaveLength(100);
  expect(pair.forth.control.copies).toBe(0);
});

test('one silent connection ends the link after its pings', () => {
  const pings = transportLimits.detourSilentPingsMax;
  const pair = new Pair();
  stall(pair.forth.data);
  pair.pass((pings - 1) * transportLimits.linkPingMs);
  expect(pair.ends).toEqual([]);
  pair.pass(transportLimits.linkPingMs);
  expect(pair.ends).toEqual(['silent for too long']);
});

test.each([{ of: 'other' }, { number: -1 }, { frame: 'text' }, { frame: new Uint8Array(20) }])(
  'an invalid copy ends the link: %#',
  (flaw) => {
    const pair = new Pair();
    const copy = { kind: 'copy', of: 'control', number: 1, frame: encodeFrame(heartbeat(a, b, 1)) };
    pair.forth.data.write(encodeFrame({ ...copy, ...flaw }));
    pair.pass(50);
    expect(pair.ends).toEqual(['sent an invalid copy of a message']);
  },
);
