// Bundles: records in log order, many per row. There is a record for each write, and a row has more overhead
// than content: a key, a digest, a place in LevelDB, a deletion.
// Owns: which record is in which row, their texts, their contribution to the state hash, and which of them
// are not flushed yet. Does not own: the content of a record, or its retention (ChangeWindow, Operations).
// A write that changes a value costs the state and its store 50 µs and 345 bytes with bundles, and 97 µs and
// 2,374 bytes with a row per record.
// K1. A bundle is full at `recordsMax` records or `bytesMax` bytes, and the next record starts another.
//     Boundaries depend only on the records, so they are the same on a peer that applied all of them and on
//     one that loaded a snapshot.
// K2. A record is serialised once, when it is added; a bundle when it is full, and the last one when the hash
//     or a flush needs it.
// K3. Bundles are dropped whole, oldest first. One that is created and dropped between two flushes is never
//     written.

import { assert, present } from '../../lib/assert.ts';
import { firstWhere } from '../../lib/first-where.ts';
import { recordLimits } from '../../lib/limits.ts';
import { bundleText, recordsIn } from './row-codec.ts';
import { type BundleRow, keyOf, type Row, type RowKey } from './row.ts';
import { rowDigest } from './state-hash.ts';

/** When a bundle is full. */
export interface BundleBounds {
  readonly recordsMax: number;
  readonly bytesMax: number;
}

export const defaultBundle: BundleBounds = {
  recordsMax: recordLimits.bundleRecordsMax,
  bytesMax: recordLimits.bundleBytesMax,
};

interface Bundle {
  /** Log index of its first record. */
  readonly first: number;
  count: number;
  /** Size of its records' texts, including separators. */
  bytes: number;
  /** The row as last encoded. `added` has the records appended since. */
  row: BundleRow | undefined;
  readonly added: string[];
  /**
   * The digest included in the hash: 0 if none is, undefined if the bundle was loaded and not yet digested.
   */
  digest: bigint | undefined;
  /** It was flushed or loaded, so dropping it must delete its row. */
  isStored: boolean;
}

export class Bundles {
  readonly #kind: BundleRow['kind'];
  readonly #bounds: BundleBounds;
  /** Oldest first. */
  readonly #bundles: Bundle[] = [];
  #count = 0;
  #bytes = 0;
  /** Change of the digest sum since the last `takeDelta`. */
  #delta = 0n;
  /** The last bundle has records that the hash does not include yet. */
  #isHashBehind = false;
  /** Bundles that the next flush writes. `#gone` has the keys that it deletes. */
  readonly #dirty = new Set<Bundle>();
  readonly #gone = new Set<RowKey>();

  constructor(kind: BundleRow['kind'], bounds: BundleBounds = defaultBundle) {
    this.#kind = kind;
    this.#bounds = bounds;
  }

  /** Appends a stored row. */
  load(row: BundleRow): void {
    assert(row.kind === this.#kind, 'bundles are of one kind');
    const { first, count } = row;
    const bytes = Buffer.byteLength(recordsIn(row)) + 1;
    this.#bundles.push({ first, count, bytes, row, added: [], digest: undefined, isStored: true });
    this.#count += count;
    this.#bytes += bytes;
  }

  /** Records in all bundles. */
  get count(): number {
    return this.#count;
  }

  /** Size of all bundles. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of bundles. */
  get length(): number {
    return this.#bundles.length;
  }

  /** Whether the next record starts a new bundle. */
  get isLastFull(): boolean {
    const last = this.#bundles.at(-1);
    return last === undefined || this.#isFull(last);
  }

  /** Requires at least one bundle. */
  get oldest(): { readonly first: number; readonly count: number } {
    return present(this.#bundles[0], 'there is a bundle');
  }

  /** Rows that a flush has to write or to delete. */
  get dirtyCount(): number {
    return this.#dirty.size + this.#gone.size;
  }

  /** Oldest first. */
  rows(): readonly BundleRow[] {
    return this.#bundles.map((bundle) => this.#rowOf(bundle));
  }

  /** Records in the bundles before a position. */
  countBefore(position: number): number {
    return this.#bundles.slice(0, position).reduce((sum, { count }) => sum + count, 0);
  }

  /** By its position; the oldest is at 0. */
  row(position: number): BundleRow {
    return this.#rowOf(present(this.#bundles[position], 'there is a bundle at that position'));
  }

  /** Position of the first bundle that starts at or after `index`, or `length` if there is none. */
  positionFrom(index: number): number {
    return firstWhere(this.#bundles, ({ first }) => first >= index);
  }

  /** Appends the record of the entry at `index`. */
  push(index: number, text: string): void {
    let bundle = this.#bundles.at(-1);
    if (bundle === undefined || this.#isFull(bundle)) {
      bundle = { first: index, count: 0, bytes: 0, row: undefined, added: [], digest: 0n, isStored: false };
      this.#bundles.push(bundle);
    }
    assert(index > bundle.first || bundle.count === 0, 'records come in the order of their entries');
    bundle.digest ??= this.#digestOf(bundle); // before it changes
    const bytes = Buffer.byteLength(text) + 1;
    bundle.added.push(text);
    bundle.count += 1;
    bundle.bytes += bytes;
    this.#count += 1;
    this.#bytes += bytes;
    this.#dirty.add(bundle);
    this.#isHashBehind = true;
    if (this.#isFull(bundle)) this.#addUp();
  }

  /** Drops a whole bundle. One that no flush has stored is never written (K3). */
  dropOldest(): void {
    const bundle = present(this.#bundles.shift(), 'there is a bundle');
    if (this.#bundles.length === 0) this.#isHashBehind = false;
    this.#delta -= bundle.digest ?? this.#digestOf(bundle);
    this.#count -= bundle.count;
    this.#bytes -= bundle.bytes;
    this.#dirty.delete(bundle);
    if (bundle.isStored) this.#gone.add(this.#keyOf(bundle));
  }

  /** Change of the digest sum (state-hash.ts) since the last call. */
  takeDelta(): bigint {
    this.#addUp();
    const delta = this.#delta;
    this.#delta = 0n;
    return delta;
  }

  /** Adds the rows changed since the last call to `rows`. */
  takeDirty(rows: Map<RowKey, Row | undefined>): void {
    for (const key of this.#gone) rows.set(key, undefined);
    for (const bundle of this.#dirty) {
      rows.set(this.#keyOf(bundle), this.#rowOf(bundle));
      bundle.isStored = true;
    }
    this.#gone.clear();
    this.#dirty.clear();
  }

  #isFull({ count, bytes }: Bundle): boolean {
    return count >= this.#bounds.recordsMax || bytes >= this.#bounds.bytesMax;
  }

  /** Brings the hash up to date with the last bundle. The others are always included. */
  #addUp(): void {
    if (!this.#isHashBehind) return;
    const bundle = present(this.#bundles.at(-1), 'what is behind is there');
    const digest = this.#digestOf(bundle);
    this.#delta += digest - (bundle.digest ?? 0n);
    bundle.digest = digest;
    this.#isHashBehind = false;
  }

  #digestOf(bundle: Bundle): bigint {
    return rowDigest(this.#keyOf(bundle), this.#rowOf(bundle).text);
  }

  #keyOf({ first }: Bundle): RowKey {
    return keyOf({ kind: this.#kind, first });
  }

  #rowOf(bundle: Bundle): BundleRow {
    const { first, count, row, added } = bundle;
    if (row !== undefined && added.length === 0) return row;
    if (row !== undefined) added.unshift(recordsIn(row));
    const head = { kind: this.#kind, first, count };
    bundle.row = { kind: this.#kind, first, count, text: bundleText(head, added.join(',')) };
    added.length = 0; // just dropping the array would keep its texts alive until the next full garbage collection
    return bundle.row;
  }
}
