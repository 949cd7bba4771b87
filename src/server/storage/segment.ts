// A segment: one append-only file of batches.
// Owns: the file names, and classifying unreadable data. Does not own: which segments make up the log.
//
// Files are named SEQUENCE-FIRSTINDEX.log. The sequence orders them, because a truncation makes an index
// recur. The first index is for operators, and is 0 if the first batch has no entry.

import { join } from 'node:path';
import type { Entry } from '../../../raft/types.ts';
import { type BatchHeader, decodeEntries, decodeHeader, isTorn } from './batch.ts';

export interface Segment {
  readonly sequence: number;
  readonly path: string;
}

/** A batch and its position in its segment. */
export interface PlacedBatch {
  readonly segment: Segment;
  readonly offset: number;
  readonly header: BatchHeader;
  readonly entries: readonly Entry[];
}

/** Marks an unreadable segment, which is kept for operators and never read again. */
const damagedSuffix = '.damaged';

export const asideOf = (segment: Segment): string => segment.path + damagedSuffix;

/** Marks a readable segment that a loss made useless, which is kept for operators until the next loss. */
const replacedSuffix = '.replaced';

export const replacedOf = (segment: Segment): string => segment.path + replacedSuffix;

export const isReplaced = (name: string): boolean => name.endsWith(replacedSuffix);

export const isAside = (name: string): boolean => name.endsWith(damagedSuffix) || isReplaced(name);

export function nameSegment(directory: string, sequence: number, firstIndex: number): Segment {
  const name = `${String(sequence).padStart(10, '0')}-${String(firstIndex).padStart(16, '0')}.log`;
  return { sequence, path: join(directory, name) };
}

/** The segments among `names`, in the order in which they were written. */
export function findSegments(directory: string, names: readonly string[]): Segment[] {
  return names
    .filter((name) => /^\d{10}-\d{16}\.log$/.test(name))
    .map((name) => ({ sequence: Number(name.slice(0, 10)), path: join(directory, name) }))
    .sort((a, b) => a.sequence - b.sequence);
}

/** The highest sequence among `names`, including segments that were set aside; 0 if there is none. */
export function lastSequence(names: readonly string[]): number {
  return names.reduce((last, name) => Math.max(last, Number(/^(\d{10})-/.exec(name)?.[1] ?? 0)), 0);
}

/** An item read from a segment. */
export type Found =
  | { readonly kind: 'batch'; readonly batch: PlacedBatch }
  /** Always last: a write that never completed, from byte `offset` on. */
  | { readonly kind: 'torn'; readonly offset: number }
  /** Always last: data from byte `offset` on is unreadable, although it was once durable. */
  | { readonly kind: 'damaged'; readonly offset: number };

/** Reads a segment; `content` starts at its byte `base`. */
export function* readBatches(segment: Segment, content: Buffer, base = 0): Generator<Found> {
  for (let offset = 0; offset < content.length;) {
    const header = decodeHeader(content, offset);
    const entries = header === undefined ? undefined : decodeEntries(content, offset, header);
    if (header === undefined || entries === undefined) {
      yield { kind: isTorn(content, offset) ? 'torn' : 'damaged', offset: base + offset };
      return;
    }
    yield { kind: 'batch', batch: { segment, offset: base + offset, header, entries } };
    offset += header.bytes;
  }
}
