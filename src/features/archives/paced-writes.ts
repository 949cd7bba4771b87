// Writes of archives to the disk that the log needs, too: one after another, and after each one the disk rests for as long as that took.
// So no sync of the log waits for more than one of them, and the size of each follows the speed of the disk.

import type { Clock } from '../../lib/clock.ts';
import { archiveLimits } from './limits.ts';

/** The longest rest, in milliseconds. */
const restMsMax = 1_000;

/** A write that takes longer makes the next one smaller, in milliseconds. */
const slowMs = 80;
/** One that takes less makes it larger. */
const fastMs = 20;

export class PacedWrites {
  readonly #clock: Clock;
  #last: Promise<void> = Promise.resolve();
  /** Of the last write. */
  #restMs = 0;
  #bytes: number = archiveLimits.archiveWriteBytesMin;

  /** How much to write at once. */
  get bytes(): number {
    return this.#bytes;
  }

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves or rejects as `write`, which makes durable what it writes. */
  run(write: () => Promise<void>): Promise<void> {
    const done = this.#last.then(async () => {
      const startMs = this.#clock.monotonicMs();
      try {
        await write();
      } finally {
        const tookMs = this.#clock.monotonicMs() - startMs;
        this.#restMs = Math.min(tookMs, restMsMax);
        if (tookMs > slowMs) this.#bytes = Math.max(this.#bytes / 2, archiveLimits.archiveWriteBytesMin);
        else if (tookMs < fastMs) this.#bytes = Math.min(this.#bytes * 2, archiveLimits.archiveWriteBytesMax);
      }
    });
    const rest = (): Promise<void> => new Promise((resolve) => void this.#clock.after(this.#restMs, resolve));
    this.#last = done.then(rest, rest);
    return done;
  }
}
