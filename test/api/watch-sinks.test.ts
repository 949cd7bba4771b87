// Connections of watchers that do not read: what is written for them, and how they are cut.

import type { FastifyReply } from 'fastify';
import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { cut } from '../../src/server/api/cuts.ts';
import { servingLimits } from '../../src/server/api/limits.ts';
import { EventSink } from '../../src/server/api/watch/sinks.ts';

/** An answer whose reader takes what was written when it is told to. */
class Answer extends EventEmitter {
  destroyed = false;
  writableLength = 0;
  readonly writes: string[] = [];
  #taken: (() => void)[] = [];

  write(bytes: Uint8Array, taken: () => void): void {
    this.writes.push(Buffer.from(bytes).toString());
    this.writableLength += bytes.length;
    this.#taken.push(taken);
  }

  take(): void {
    this.writableLength = 0;
    for (const taken of this.#taken.splice(0)) taken();
  }

  end(bytes: Uint8Array): void {
    this.writes.push(`${Buffer.from(bytes).toString()}!`);
    this.emit('close');
  }
}

const sinkOf = (raw: Answer): EventSink => new EventSink({ raw } as unknown as FastifyReply);

test('events go out at once to a reader that keeps up, and joined to one that does not', () => {
  const answer = new Answer();
  const sink = sinkOf(answer);
  for (const event of ['a', 'b', 'c']) sink.send([Buffer.from(event)]);
  expect(answer.writes).toEqual(['a']);
  expect(sink.waiting).toBe(3);
  answer.take();
  expect(answer.writes).toEqual(['a', 'bc']);
  answer.take();
  expect(sink.waiting).toBe(0);
  sink.send([Buffer.from('d')]);
  sink.send([Buffer.from('e')]);
  sink.end(Buffer.from('why'));
  expect(answer.writes).toEqual(['a', 'bc', 'd', 'e', 'why!']);
});

test('the events of one turn are one write', () => {
  const answer = new Answer();
  sinkOf(answer).send(['a', 'b', 'c'].map((event) => Buffer.from(event)));
  expect(answer.writes).toEqual(['abc']);
});

test('what waits for a reader that has stopped takes few writes, however small the events are', () => {
  const answer = new Answer();
  const sink = sinkOf(answer);
  const event = Buffer.alloc(100, 'x');
  while (sink.waiting < servingLimits.watchQueueBytesMax) sink.send([event]);
  const needed = servingLimits.watchQueueBytesMax / servingLimits.watchJoinBytes;
  expect(answer.writes.length).toBeLessThanOrEqual(needed + 1);
});

test('of many connections one is cut in each round of the event loop', async () => {
  let destroyed = 0;
  for (let i = 0; i < 20; i += 1) cut({ destroy: () => (destroyed += 1) });
  await Promise.resolve();
  for (let round = 1; round <= 20; round += 1) {
    expect(destroyed).toBe(round);
    await new Promise(setImmediate);
  }
  expect(destroyed).toBe(20);
});
