// Caches serialised changes while several watchers of one selection are being sent them.
//
// X1. The cache holds at most `watchTextsBytesMax` for all selections. Beyond that it is cleared, and refilled on
//     demand.
//
// Why no limit on the number of entries: watchers take turns, so with fewer entries than one turn sends, each watcher
// would serialise all of them again.

import type { ServingLimits } from '../limits.ts';
import type { WatchText } from './feed.ts';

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

  /** X1. `texts`: those of one feed. */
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
