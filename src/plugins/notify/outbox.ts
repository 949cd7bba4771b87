// The outbox groups waiting events into messages, and leaves out repetitions of an event that it has just reported.
// The leader limits how many events wait for their acknowledgement, and so how many are here.

import { eventLimits } from '../../lib/limits.ts';
import { lineOf, type Notice } from './channel.ts';

interface OutboxOptions {
  readonly charsMax: number;
  readonly repeatMs: number;
}

interface Batch {
  /** Empty if all were repetitions. */
  readonly notices: readonly Notice[];
  /** To be acknowledged once they are sent. */
  readonly lastId: string;
}

export class Outbox {
  readonly #options: OutboxOptions;
  readonly #waiting: Notice[] = [];
  /** When each event was last reported, by its content. */
  readonly #reportedMs = new Map<string, number>();

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  add(notice: Notice): void {
    this.#waiting.push(notice);
  }

  /** The events of the next message; undefined if none waits. */
  take(nowMs: number): Batch | undefined {
    const { charsMax, repeatMs } = this.#options;
    if (this.#reportedMs.size >= eventLimits.keptMax) this.#reportedMs.clear();
    const notices: Notice[] = [];
    let chars = 0;
    let taken = 0;
    for (const notice of this.#waiting) {
      const content = JSON.stringify([notice.regarding, notice.reason, notice.message]);
      if (nowMs - (this.#reportedMs.get(content) ?? -Infinity) >= repeatMs) {
        chars += lineOf(notice).length;
        if (chars > charsMax && notices.length > 0) break;
        this.#reportedMs.set(content, nowMs);
        notices.push(notice);
      }
      taken += 1;
    }
    const last = this.#waiting.splice(0, taken).at(-1);
    return last && { notices, lastId: last.id };
  }
}
