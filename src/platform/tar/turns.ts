// Turns of long work that reads and writes many small files synchronously, at a third of the processor time that promises take.
// Between two of them, everything else in this process goes on.

import { setImmediate } from 'node:timers/promises';

const turnMs = 10;

export class Turns {
  #startedAt = performance.now();

  get isOver(): boolean {
    return performance.now() - this.#startedAt > turnMs;
  }

  async next(): Promise<void> {
    await setImmediate();
    this.#startedAt = performance.now();
  }
}
