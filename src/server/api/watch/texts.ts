// Serialises the messages of watches, and caches changes while several watchers of one selection are being sent them.
//
// X1. The cache holds at most `watchTextsBytesMax` for all selections. Beyond that it is cleared, and refilled on
//     demand.
//
// Why no limit on the number of entries: watchers take turns, so with fewer entries than one turn sends, each watcher
// would serialise all of them again.

import type { WatchMessage } from '../../../protocol/api/watch.ts';
import type { ServingLimits } from '../limits.ts';

export type WatchForm = 'sse' | 'webSocket';

/** One message, as bytes in each form. */
export class WatchText {
  readonly #event: WatchMessage['event'];
  readonly #id: string | undefined;
  readonly #data: string;
  readonly #bytes: Partial<Record<WatchForm, Buffer>> = {};

  constructor(message: WatchMessage) {
    this.#event = message.event;
    this.#id = 'id' in message ? message.id : undefined;
    this.#data = JSON.stringify(message.data);
  }

  /** Its approximate size in memory, once serialised in both forms. */
  get size(): number {
    return this.#data.length * 3;
  }

  bytes(form: WatchForm): Buffer {
    this.#bytes[form] ??= Buffer.from(form === 'sse' ? this.#asServerSentEvent() : this.#asJson());
    return this.#bytes[form];
  }

  /** JSON has no line feed, so that all of it is one line of data. */
  #asServerSentEvent(): string {
    const id = this.#id === undefined ? '' : `id: ${this.#id}\n`;
    return `event: ${this.#event}\n${id}data: ${this.#data}\n\n`;
  }

  #asJson(): string {
    const id = this.#id === undefined ? '' : `"id":"${this.#id}",`;
    return `{${id}"event":"${this.#event}","data":${this.#data}}`;
  }
}

/** By index; undefined where nothing was selected. */
export type TextsOfFeed = Map<number, WatchText | undefined>;

/** Memory of an entry, beside its text. */
const entryBytes = 128;

export class WatchTexts {
  readonly #bytesMax: number;
  readonly #feeds = new Set<TextsOfFeed>();
  #bytes = 0;

  constructor(bounds: Pick<ServingLimits, 'watchTextsBytesMax'>) {
    this.#bytesMax = bounds.watchTextsBytesMax;
  }

  /** Adds to the texts of one feed, within the limit for all (X1). */
  keep(texts: TextsOfFeed, index: number, text: WatchText | undefined): void {
    const bytes = entryBytes + (text?.size ?? 0);
    if (bytes > this.#bytesMax) return;
    if (this.#bytes + bytes > this.#bytesMax) this.clear();
    texts.set(index, text);
    this.#feeds.add(texts);
    this.#bytes += bytes;
  }

  clear(): void {
    if (this.#bytes === 0) return;
    for (const texts of this.#feeds) texts.clear();
    this.#feeds.clear();
    this.#bytes = 0;
  }
}
