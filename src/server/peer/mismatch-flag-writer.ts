// Writes the state mismatch flag (mismatch-flag.ts) in the background.
//
// N1. One write runs at a time. A value that arrives meanwhile is written next; only the newest one counts.
// N2. A write that finds the disk full is repeated until there is room or a newer value replaces it. Otherwise the next start
//     would not know that the state differs.

import type { Clock } from '../../lib/clock.ts';
import { isOrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { MismatchFlag } from './mismatch-flag.ts';

interface MismatchFlagWriterOptions {
  readonly mismatchFlag: Pick<MismatchFlag, 'set'>;
  readonly clock: Clock;
  readonly logger: Log;
  readonly onFatal: (error: unknown) => void;
}

export class MismatchFlagWriter {
  readonly #options: MismatchFlagWriterOptions;
  #wanted: boolean | undefined;
  #isWriting = false;
  #isStopped = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: MismatchFlagWriterOptions) {
    this.#options = options;
  }

  write(differs: boolean): void {
    this.#wanted = differs;
    void this.#write();
  }

  /** Drops a value that is not written yet: the next run compares states again. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /** Never rejects. */
  async #write(): Promise<void> {
    if (this.#isWriting) return; // N1
    this.#cancelTimer?.();
    this.#isWriting = true;
    while (this.#wanted !== undefined && !this.#isStopped) {
      const differs = this.#wanted;
      this.#wanted = undefined;
      try {
        await this.#options.mismatchFlag.set(differs);
      } catch (error) {
        if (!isOrionError(error, 'DISK_FULL')) {
          this.#options.onFatal(error);
          break;
        }
        this.#options.logger({ differs }, 'cannot persist the state mismatch flag yet');
        this.#wanted ??= differs;
        this.#cancelTimer = this.#options.clock.after(limits.flushRetryMs, () => void this.#write()); // N2
        break;
      }
    }
    this.#isWriting = false;
  }
}
