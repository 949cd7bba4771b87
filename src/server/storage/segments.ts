// The segments of a log, in write order.
// Owns: which of them the log could start with after compaction. Does not own: the files.
// G1. A log may start with a segment if its batches and all later ones reproduce the log after the new base:
//     none of them may truncate at or before that base.

import { asIndex, type LogIndex } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import type { PlacedBatch, Segment } from './segment.ts';

export interface Part {
  readonly segment: Segment;
  /** The number of its first batch. */
  readonly number: number;
  /** The checksum of the batch before that. */
  readonly previous: number;
  /** The base of a log that begins here; undefined when none can (G1). */
  base: LogIndex | undefined;
  bytes: number;
}

export class Segments {
  #parts: Part[] = [];

  /** Of all of them. */
  get bytes(): number {
    return this.#parts.reduce((sum, part) => sum + part.bytes, 0);
  }

  get count(): number {
    return this.#parts.length;
  }

  /** Adds a durable batch; `lastIndex` is that of the log before it. */
  add({ segment, header }: PlacedBatch, lastIndex: LogIndex): void {
    const kept = header.truncateFrom === undefined ? lastIndex : Math.min(lastIndex, header.truncateFrom - 1);
    for (const part of this.#parts) {
      if (part.base !== undefined && part.base > kept) part.base = undefined;
    }
    if (this.#parts.at(-1)?.segment.sequence !== segment.sequence) {
      const { number, previous } = header;
      this.#parts.push({ segment, number, previous, base: asIndex(kept), bytes: 0 });
    }
    present(this.#parts.at(-1), 'a batch stands in a segment').bytes += header.bytes;
  }

  /** The last segment that the log could start with if its base is at most `upTo`. */
  beginning(upTo: LogIndex): Part | undefined {
    return this.#parts.findLast(({ base }) => base !== undefined && base <= upTo);
  }

  /** Compacting up to the first segment frees nothing. */
  isFirst(part: Part): boolean {
    return part === this.#parts[0];
  }

  /** Drops and returns the segments before `sequence`. */
  dropBefore(sequence: number): Segment[] {
    return this.#drop((part) => part.segment.sequence < sequence);
  }

  /**
   * Drops and returns earlier segments that hold only batches from `number` on, which the last one has
   * copied.
   */
  dropCopied(number: number): Segment[] {
    const last = this.#parts.at(-1);
    return this.#drop((part) => part !== last && part.number >= number);
  }

  #drop(goes: (part: Part) => boolean): Segment[] {
    const gone = this.#parts.filter(goes);
    this.#parts = this.#parts.filter((part) => !goes(part));
    return gone.map(({ segment }) => segment);
  }
}
