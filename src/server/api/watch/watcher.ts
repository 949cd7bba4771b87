// One watcher: its position in the window of changes, and the events that it is sent next.
// Owns: its position. Does not own: the changes (the window of the state), the connection (its sink).
//
// N1. Every selected change after its position is sent once, in order. The position never moves back.
// N2. Its only queue is the connection's buffer: at most `watchQueueBytesMax` plus one turn. Unsent changes stay in the
//     window. A watcher that falls out of it is closed with EXPIRED, or SLOW_WATCHER if it was not reading.
// N3. The last message gives the reason for closing.
//
// A change above 2 MiB, an installed snapshot, a restore and a recovery can also expire a version. A watcher is slow if 1 MiB has
// waited for it for 8 s, or any amount while 64 MiB wait for all watchers.

import { OrionError } from '../../../lib/errors.ts';
import type { Log } from '../../../lib/log.ts';
import type { View } from '../../state/view.ts';
import { problemOf } from '../errors.ts';
import type { ServingLimits } from '../limits.ts';
import type { WatchFeed } from './feed.ts';
import { type WatchForm, WatchText } from './texts.ts';

/** The connection of a watcher. */
export interface WatchSink {
  readonly form: WatchForm;
  /** Bytes that its reader has not taken yet. */
  readonly waiting: number;
  /** The messages of one turn, at least one. They go out in one write: a system call costs more than many messages. */
  send(messages: readonly Uint8Array[]): void;
  /** The last message; a reader that does not take it is cut off. */
  end(bytes: Uint8Array): void;
}

export interface WatcherOptions {
  readonly view: View;
  readonly feed: WatchFeed;
  readonly sink: WatchSink;
  /** Told are changes with an index above it; it may be one that is still to come. */
  readonly from: number;
  readonly wantsStats: boolean;
  readonly bounds: ServingLimits;
  /** Bytes that may wait for it before nothing is added, just now. */
  readonly queueMax: () => number;
  readonly log: Log;
}

export class Watcher {
  readonly feed: WatchFeed;
  readonly wantsStats: boolean;
  readonly #view: View;
  readonly #sink: WatchSink;
  readonly #bounds: ServingLimits;
  readonly #queueMax: () => number;
  readonly #log: Log;
  #position: number;
  /** Since when too much waits for it. */
  #stalledMs: number | undefined;
  #isGreeted = false;
  #isEnded = false;

  constructor(options: WatcherOptions) {
    this.feed = options.feed;
    this.wantsStats = options.wantsStats;
    this.#view = options.view;
    this.#sink = options.sink;
    this.#bounds = options.bounds;
    this.#queueMax = options.queueMax;
    this.#log = options.log;
    this.#position = options.from;
  }

  /** Bytes that its reader has not taken yet. */
  get waiting(): number {
    return this.#sink.waiting;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Sends pending events, starting with a bookmark in its first turn. True if more are pending. */
  turn(nowMs: number): boolean {
    if (!this.#isGreeted) {
      this.#isGreeted = true;
      this.bookmark();
    }
    if (this.#isEnded || this.#mustWait(nowMs) || this.#position > this.#view.appliedIndex) return false;
    if (this.#position < this.#view.windowStart) {
      this.end(fellBehind(this.#view.windowStart, 'EXPIRED'));
      return false;
    }
    const messages: Uint8Array[] = [];
    const hasMore = this.#advance(messages);
    if (messages.length > 0) this.#sink.send(messages);
    return hasMore;
  }

  /** Moves on by one turn, and adds what it passes to `messages`; true when changes are left. */
  #advance(messages: Uint8Array[]): boolean {
    let size = 0;
    let looked = 0;
    const { watchTurnBytes, watchTurnObjects } = this.#bounds;
    for (const change of this.#view.changesSince(this.#position)) {
      if (size >= watchTurnBytes || looked >= watchTurnObjects) return true;
      this.#position = change.index; // N1
      looked += change.changes.length;
      const bytes = this.feed.textOf(change)?.bytes(this.#sink.form);
      if (bytes === undefined) continue;
      messages.push(bytes);
      size += bytes.length;
    }
    this.#position = this.#view.appliedIndex;
    return false;
  }

  /** Sends its position, from which the client can resume. */
  bookmark(): void {
    const id = String(this.#position);
    this.send(new WatchText({ event: 'bookmark', id, data: { resourceVersion: id } }));
  }

  /** What is worth nothing later: left out while something waits. */
  send(text: WatchText): void {
    const mayTell = this.#isGreeted && !this.#isEnded && this.#stalledMs === undefined;
    if (mayTell && this.#sink.waiting <= this.#queueMax()) this.#sink.send([text.bytes(this.#sink.form)]);
  }

  /** Sends the reason as the last message (N3). */
  end(error: OrionError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (error.code === 'SLOW_WATCHER') this.#log({ position: this.#position }, 'disconnected a slow watcher');
    this.#sink.end(new WatchText({ event: 'error', data: problemOf(error, 'GET') }).bytes(this.#sink.form));
  }

  /** Its connection is gone. */
  gone(): void {
    this.#isEnded = true;
  }

  /** Whether the connection's buffer is full (N2). */
  #mustWait(nowMs: number): boolean {
    const { watchStallMs } = this.#bounds;
    const { waiting } = this.#sink;
    if (waiting <= this.#queueMax()) {
      this.#stalledMs = undefined;
      return false;
    }
    this.#stalledMs ??= nowMs;
    if (this.#position < this.#view.windowStart) this.end(fellBehind(this.#view.windowStart, 'SLOW_WATCHER'));
    else if (nowMs - this.#stalledMs > watchStallMs) {
      this.end(
        new OrionError(
          'SLOW_WATCHER',
          `${waiting} bytes are unread, and the queue has been full for ${watchStallMs} ms.`,
        ),
      );
    }
    return true;
  }
}

export function fellBehind(start: number, code: 'EXPIRED' | 'SLOW_WATCHER'): OrionError {
  return new OrionError(code, `The changes up to version ${start} are no longer available.`);
}
