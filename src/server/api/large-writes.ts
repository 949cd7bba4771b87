// Admission control for large writes.
// An entry in the log is applied however late it commits. If more data arrived than disks and network can handle within
// a request's deadline, every write would time out and no client would learn its outcome.
//
// L1. At most `servingLimits.largeWritesBytesMax` bytes, or a single write, are in flight. The others wait in arrival
//     order.
// L2. A write with too little time left to commit, judging by recent commits, fails with BUSY and can be retried
//     safely. A write that has just arrived always has enough time.

import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { servingLimits } from './limits.ts';

/** What a commit is expected to need at most, in milliseconds: more than that is left of a request that has just come. */
const neededMsMax = limits.requestMs * 0.75;

interface Waiting {
  readonly bytes: number;
  readonly deadlineMs: number;
  readonly settle: (hasBegun: boolean) => void;
}

export class LargeWrites {
  #bytes = 0;
  readonly #waiting = new Set<Waiting>();
  /** What a write needs, in milliseconds: half as much again as the last one, never less at once than three quarters of before. */
  #neededMs: number = limits.commitReserveMs;

  /** Runs `write` once admitted. `leftMs`: time until the request's deadline. Throws BUSY when it cannot begin in time. */
  async run<T>({ bytes, leftMs }: { bytes: number; leftMs: number }, write: () => Promise<T>): Promise<T> {
    const hasBegun = await new Promise<boolean>((resolve) => {
      const timer = setTimeout(() => waiting.settle(false), leftMs - limits.commitReserveMs);
      const waiting: Waiting = {
        bytes,
        deadlineMs: performance.now() + leftMs,
        settle: (begins) => {
          clearTimeout(timer);
          this.#waiting.delete(waiting);
          resolve(begins);
        },
      };
      this.#waiting.add(waiting);
      this.#letIn();
    });
    if (!hasBegun) {
      this.#letIn();
      throw new OrionError('BUSY', 'too many large writes in flight; retry later');
    }
    const startMs = performance.now();
    try {
      return await write();
    } finally {
      const tookMs = performance.now() - startMs;
      const neededMs = Math.max(tookMs * 1.5, this.#neededMs * 0.75, limits.commitReserveMs);
      this.#neededMs = Math.min(neededMs, neededMsMax);
      this.#bytes -= bytes;
      this.#letIn();
    }
  }

  #letIn(): void {
    for (const { bytes, deadlineMs, settle } of this.#waiting) {
      const isLate = deadlineMs - performance.now() < this.#neededMs; // L2
      const hasRoom = this.#bytes === 0 || this.#bytes + bytes <= servingLimits.largeWritesBytesMax; // L1
      if (!isLate && !hasRoom) return;
      if (!isLate) this.#bytes += bytes;
      settle(!isLate);
    }
  }
}
