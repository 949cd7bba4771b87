// The outbox groups waiting events into messages, and leaves out repetitions of an event that it has just reported.
// An event is no repetition if its object has changed between Warning and Normal since: the last message must not be outdated.
// The leader limits how many events wait for their acknowledgement, and so how many are here.
//
// The outbox sends at most one webhook call per second, or one email in 30 s. While the receiver fails, the plugin is
// `failing`, and its events wait.

import { eventLimits } from '../../../lib/limits.ts';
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

/** The events of one object that were reported since it changed to `type`. */
interface Reported {
  readonly type: Notice['type'];
  /** When each was last reported, by reason and message. */
  readonly atMs: Map<string, number>;
}

export class Outbox {
  readonly #options: OutboxOptions;
  readonly #waiting: Notice[] = [];
  /** By object. */
  readonly #reported = new Map<string, Reported>();
  #reportedCount = 0;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  add(notice: Notice): void {
    this.#waiting.push(notice);
  }

  /** The events of the next message; undefined if none waits. */
  take(nowMs: number): Batch | undefined {
    const { charsMax, repeatMs } = this.#options;
    if (this.#reportedCount >= eventLimits.keptMax) {
      this.#reported.clear();
      this.#reportedCount = 0;
    }
    const notices: Notice[] = [];
    let chars = 0;
    let taken = 0;
    for (const notice of this.#waiting) {
      const { type, regarding, reason, message } = notice;
      const object = `${regarding.kind}/${regarding.name}/${regarding.uid}`;
      const content = `${reason}: ${message}`;
      const known = this.#reported.get(object);
      const reported = known?.type === type ? known : { type, atMs: new Map<string, number>() };
      if (nowMs - (reported.atMs.get(content) ?? -Infinity) >= repeatMs) {
        chars += lineOf(notice).length;
        if (chars > charsMax && notices.length > 0) break;
        reported.atMs.set(content, nowMs);
        this.#reported.set(object, reported);
        this.#reportedCount += 1;
        notices.push(notice);
      }
      taken += 1;
    }
    const last = this.#waiting.splice(0, taken).at(-1);
    return last && { notices, lastId: last.id };
  }
}
