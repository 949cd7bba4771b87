// The JSON of recently listed objects. Serialising is most of what a list costs, and most objects are the same in the next one.
//
// I1. A row is replaced, never changed (state/table.ts, T2), so the object itself is the key and no text is ever outdated.
// I2. At most `listKeptBytesMax` are kept, and for at most `listKeptMs`. A full cache takes no more: with eviction, a list
//     larger than the cache would never hit.
//
// Why not one `JSON.stringify` for many objects: it saves a quarter, but the size of a piece is then unknown beforehand.
// Why not a worker thread: cloning an object for it takes the main thread longer than serialising the object.

import type { ServingLimits } from '../limits.ts';

type Bounds = Pick<ServingLimits, 'listKeptBytesMax' | 'listKeptMs'>;

/** Memory of a buffer and its entry, beside the text. */
const entryBytes = 128;

/** An item as it follows another one in a list: a comma and its JSON. */
export const itemBytes = (item: unknown): Buffer => Buffer.from(`,${JSON.stringify(item)}`);

export class ListItems {
  readonly #bounds: Bounds;
  #kept = new WeakMap<object, Buffer>();
  #bytes = 0;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  /** Returns the result of {@link itemBytes}, from the cache if it is there. */
  encode(object: object): Buffer {
    return this.#kept.get(object) ?? this.#keep(object, itemBytes(object));
  }

  #keep(object: object, bytes: Buffer): Buffer {
    const total = this.#bytes + bytes.length + entryBytes;
    if (total > this.#bounds.listKeptBytesMax) return bytes;
    if (this.#bytes === 0) setTimeout(() => this.#clear(), this.#bounds.listKeptMs).unref();
    this.#kept.set(object, bytes);
    this.#bytes = total;
    return bytes;
  }

  #clear(): void {
    this.#kept = new WeakMap();
    this.#bytes = 0;
  }
}
