// Operations: the results of users' writes, so that a retry gets the stored result instead of being applied
// again, and so that a result can be looked up. They are also the audit log.
// Owns: their records and their limits. Does not own: what is written there, and when (apply/operation.ts,
// State), rows (Bundles).
// Q1. There is one record for each user's write that was applied or refused: at least the last
//     `operationsMax`, and less than a bundle more; or fewer, if they would exceed `operationsBytesMax`. The
//     oldest are dropped first, a bundle at a time. All of this depends only on the rows, so it is the same
//     on every peer.
// Q2. Every operation with an index above `start` is present. (Once some were dropped there is never space
//     for as many again, so no record of that is needed.)
// Q3. For full bundles, memory holds only their texts and the hashes of their ids: most are never requested.

import { assert } from '../../lib/assert.ts';
import { limits } from '../../lib/limits.ts';
import type { OperationRow } from '../../model/records.ts';
import { type BundleBounds, Bundles, defaultBundle } from './bundles.ts';
import { IdIndex } from './id-index.ts';
import { stateLimits } from './limits.ts';
import { idsIn, operationsIn, recordOf } from './operation-codec.ts';
import type { BundleRow } from './row.ts';

export interface OperationBounds {
  readonly operationsMax: number;
  readonly operationsBytesMax: number;
  readonly bundle?: BundleBounds;
}

export class Operations {
  readonly #bounds: OperationBounds;
  readonly bundles: Bundles;
  readonly #ids = new IdIndex();
  /** The operations of the last bundle, until it is full. */
  #open: OperationRow[] = [];
  /** The most recently decoded bundle. */
  #read: { readonly row: BundleRow; readonly rows: readonly OperationRow[] } | undefined;

  constructor(bounds: OperationBounds = limits) {
    this.#bounds = bounds;
    this.bundles = new Bundles('Operations', bounds.bundle);
  }

  /**
   * Loads `rows`, given in record order, one bundle per step. The store must be empty, and is usable after
   * the last step.
   */
  *load(rows: readonly BundleRow[]): Generator<undefined, void> {
    assert(this.size === 0, 'what is loaded comes first');
    for (const [position, row] of rows.entries()) {
      this.bundles.load(row);
      for (const [index, id] of idsIn(row)) this.#ids.push(id, index);
      if (position === rows.length - 1 && !this.bundles.isLastFull) this.#open = [...operationsIn(row)];
      yield;
    }
  }

  get size(): number {
    return this.bundles.count;
  }

  /** Operations up to this index may have been evicted. 0 if none can have been. */
  get start(): number {
    const { operationsMax, operationsBytesMax, bundle = defaultBundle } = this.#bounds;
    const headroom = bundle.bytesMax + recordBytesMax;
    const isFull = this.size >= operationsMax || this.bundles.bytes > operationsBytesMax - headroom; // Q2
    return isFull ? this.bundles.oldest.first - 1 : 0;
  }

  get(id: string): OperationRow | undefined {
    return this.#ids.find(id, this.#lookup);
  }

  readonly #lookup = (index: number, id: string): OperationRow | undefined =>
    this.#at(this.bundles.positionFrom(index + 1) - 1).find((row) => row.id === id);

  /** At most `count` with an index below `index`, newest first. */
  before(index: number, count: number): readonly OperationRow[] {
    const found: OperationRow[] = [];
    for (let at = this.bundles.positionFrom(index) - 1; at >= 0 && found.length < count; at -= 1) {
      const rows = this.#at(at).filter((row) => row.index < index);
      found.push(...rows.toReversed().slice(0, count - found.length));
    }
    return found;
  }

  /** How many have an index below `index`. */
  countBefore(index: number): number {
    const position = this.bundles.positionFrom(index);
    if (position === 0) return 0;
    const inside = this.#at(position - 1).filter((row) => row.index < index);
    return this.bundles.countBefore(position - 1) + inside.length;
  }

  /** Appends an operation whose id must be new. */
  push(row: OperationRow): void {
    assert(this.get(row.id) === undefined, 'an operation is written once');
    this.bundles.push(row.index, recordOf(row, this.#open.at(-1)));
    this.#ids.push(row.id, row.index);
    if (this.bundles.isLastFull) this.#open = []; // Q3
    else this.#open.push(row);
    while (this.#isTooLarge()) this.#dropOldest();
  }

  /** Whether the oldest bundle has to go. That depends only on the rows, so all peers agree (Q1). */
  #isTooLarge(): boolean {
    const { length, count, bytes, oldest } = this.bundles;
    const { operationsMax, operationsBytesMax } = this.#bounds;
    return length > 1 && (count - oldest.count >= operationsMax || bytes > operationsBytesMax);
  }

  #dropOldest(): void {
    this.#ids.dropOldest(this.bundles.oldest.count);
    this.bundles.dropOldest();
  }

  /** The operations of the bundle at `position`, oldest first. */
  #at(position: number): readonly OperationRow[] {
    if (position === this.bundles.length - 1 && this.#open.length > 0) return this.#open;
    const row = this.bundles.row(position);
    if (this.#read?.row.first !== row.first) this.#read = { row, rows: operationsIn(row) };
    return this.#read.rows;
  }
}

/** Upper bound for the names of all peers before and after a membership change. */
const memberCharsMax = 8_192;

/** Upper bound for one record, with the maximum number of changes. A character takes at most three bytes. */
const recordBytesMax =
  3 *
  (1_024 +
    memberCharsMax +
    limits.operationPathCharsMax +
    limits.operationAgentCharsMax +
    stateLimits.operationMessageCharsMax +
    stateLimits.operationChangesMax * 128);
