// The state hash: one number for all rows, independent of the order in which they were written.
// H1. It is the sum of the rows' digests modulo 2^128, so a change costs only the rows that it touches. A
//     digest is the first half of SHA-256 over key, line feed and text (row-codec.ts); neither contains a
//     line feed.
// H2. Equal rows give equal hashes on every peer. Peers compare them, a store verifies what it loads against
//     the hash that it wrote, and the hash identifies a snapshot.
//
// Digests are cached, texts are not: keeping a row's text until its next write saves no CPU time.
//
// Known limit: with 128-bit digests, an attacker who can choose rows could search for two sets with equal
// sums. The hash detects faults of disks and programs; it does not authenticate.

import { digest128 } from '../../lib/hash.ts';
import { specBytesOf } from '../../model/services/references.ts';
import { encodeRow } from './row-codec.ts';
import type { Row, RowKey } from './row.ts';

export function rowDigest(key: RowKey, text: string): bigint {
  return digest128(`${key}\n${text}`);
}

/** `delta`: digests of added rows minus those of removed rows. */
export function addDigests(sum: bigint, delta: bigint): bigint {
  return BigInt.asUintN(128, sum + delta);
}

/** 32 hex digits. */
export function hashOf(sum: bigint): string {
  return sum.toString(16).padStart(32, '0');
}

/** The hash of a state without rows. */
export const emptyStateHash = hashOf(0n);

/** Maximum number of rows that wait to be digested. */
const changedMax = 256;
/** Approximate maximum size of those rows. */
const changedCharsMax = 256 * 1024;
/** Rows digested in one batch when a limit is reached. Takes about a millisecond. */
const digestedAtOnce = 64;

/**
 * The hash of the rows in memory. Digests are deferred, so a row that changes repeatedly is digested once,
 * and the digest of its previous version is cached. The backlog is bounded to keep `value` fast.
 */
export class IncrementalHash {
  #sum: bigint;
  readonly #changed = new Map<
    RowKey,
    { readonly before: Row | undefined; readonly after: Row | undefined }
  >();
  /** Approximate size of the large fields of the rows in `#changed`. */
  #changedChars = 0;
  /** The digests included in the sum, except for rows that are unchanged since they were loaded. */
  readonly #digests = new Map<RowKey, bigint>();

  constructor(hash: string) {
    this.#sum = BigInt(`0x${hash}`);
  }

  onChange(
    key: RowKey,
    { before, after }: { readonly before: Row | undefined; readonly after: Row | undefined },
  ): void {
    const known = this.#changed.get(key);
    this.#changed.set(key, { before: known === undefined ? before : known.before, after });
    this.#changedChars += largeCharsOf(after) - largeCharsOf(known?.after);
    if (this.#changed.size >= changedMax || this.#changedChars >= changedCharsMax) {
      this.#digest(digestedAtOnce);
    }
  }

  /** Adds the delta of rows whose digests are tracked elsewhere. */
  add(delta: bigint): void {
    this.#sum = addDigests(this.#sum, delta);
  }

  value(): string {
    this.#digest(this.#changed.size);
    return hashOf(this.#sum);
  }

  /** Digests at most `count` pending rows, oldest first. */
  #digest(count: number): void {
    let delta = 0n;
    let left = count;
    for (const [key, { before, after }] of this.#changed) {
      if (left === 0) break;
      left -= 1;
      this.#changed.delete(key);
      this.#changedChars -= largeCharsOf(after);
      delta -= this.#digests.get(key) ?? (before === undefined ? 0n : rowDigest(key, encodeRow(before)));
      if (after === undefined) {
        this.#digests.delete(key);
        continue;
      }
      const digest = rowDigest(key, encodeRow(after));
      delta += digest;
      this.#digests.set(key, digest);
    }
    this.add(delta);
  }
}

/** Approximate size of a row's variable-length content. */
function largeCharsOf(row: Row | undefined): number {
  switch (row?.kind) {
    case 'Setting':
      return row.spec.data.length;
    case 'Assignment':
      return specBytesOf(row.spec.workload);
    case 'Spec':
      return specBytesOf('workload' in row.spec ? row.spec.workload : row.spec);
    case 'Service':
    case 'Revision':
      return specBytesOf(row.spec);
    default:
      return 0;
  }
}
