// Time slices for long work with synchronous file I/O, which takes a third of the CPU time of promises. The event loop runs
// between slices.

import { setImmediate } from 'node:timers/promises';

const sliceMs = 10;

export class TimeSlices {
  #startedAt = performance.now();

  get isOver(): boolean {
    return performance.now() - this.#startedAt > sliceMs;
  }

  async next(): Promise<void> {
    await setImmediate();
    this.#startedAt = performance.now();
  }
}
