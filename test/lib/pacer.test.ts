import { expect, test } from 'vitest';
import { Pacer } from '../../src/lib/pacer.ts';

/** Time that passes as the work says; `turn` is one round of the event loop. */
class Loop {
  nowMs = 0;
  #soon: (() => void)[] = [];
  readonly pacer = new Pacer(
    { monotonicMs: () => this.nowMs, soon: (callback) => void this.#soon.push(callback) },
    5,
  );
  readonly done: number[] = [];

  work(number: number, ms: number): void {
    this.pacer.take(() => {
      this.nowMs += ms;
      this.done.push(number);
    });
  }

  turn(): boolean {
    const callbacks = this.#soon;
    this.#soon = [];
    for (const callback of callbacks) callback();
    return callbacks.length > 0;
  }
}

test('work is done at once while there is time', () => {
  const loop = new Loop();
  for (let number = 0; number < 5; number += 1) loop.work(number, 1);
  expect(loop.done).toEqual([0, 1, 2, 3, 4]);
});

test('the rest waits for later turns, and its order stays', () => {
  const loop = new Loop();
  for (let number = 0; number < 8; number += 1) loop.work(number, 2);
  expect(loop.done).toEqual([0, 1, 2]);
  loop.turn();
  expect(loop.done).toEqual([0, 1, 2, 3, 4, 5]);
  loop.work(8, 0);
  expect(loop.done).toEqual([0, 1, 2, 3, 4, 5]);
  while (loop.turn());
  expect(loop.done).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
});

test('done() resolves behind all that waits', async () => {
  const loop = new Loop();
  for (let number = 0; number < 9; number += 1) loop.work(number, 5);
  const seen = loop.pacer.done().then(() => loop.done.length);
  while (loop.turn());
  expect(await seen).toBe(9);
});
