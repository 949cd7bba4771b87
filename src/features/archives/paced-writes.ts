// Paces archive writes, which share the disk with the log: one at a time, each followed by a pause as long as the write. A sync
// of the log thus waits for at most one of them, and their size adapts to the disk.

import type { Clock } from '../../lib/clock.ts';
import { sleep } from '../../lib/until.ts';
import { archiveLimits } from './limits.ts';

/** The longest pause. */
const restMsMax = 1_000;

/** A slower write makes the next one smaller. */
const slowMs = 80;
/** A faster write makes the next one larger. */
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

  /** Settles like `write`, which must sync what it writes. */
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
    const rest = (): Promise<void> => sleep(this.#restMs, { clock: this.#clock });
    this.#last = done.then(rest, rest);
    return done;
  }
}
