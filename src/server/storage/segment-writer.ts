// Appends to the log: one synced write per batch, into segments that this run created.
// W1. `write` resolves once the batch and the name of its file are durable.
// W2. Files of an earlier run are never written to: their end may be torn, or may never have reached the
//     disk.
// W3. After a failed write or sync, all further writes are rejected. None is retried.
// W4. A restart would not find data in a file that was deleted or hidden by a mount. So a write checks every
//     `limits.logInPlaceMs` that its file is still in place, and fails otherwise.
//
// Why O_DSYNC instead of a separate sync: it is equivalent, with one trip through the thread pool instead of
// two.
// Why growing files instead of zero-filled ones: the fill doubles the wear of an SD card and costs about 0.2
// s of disk time per 64 MiB, while batching hides most of the gain under load.

import type { LogIndex } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { type Batch, BatchEncoder } from './batch.ts';
import type { Disk, DiskFile } from './disk.ts';
import { onDisk } from './faults.ts';
import { storageLimits } from './limits.ts';
import { nameSegment, type PlacedBatch, type Segment } from './segment.ts';
import { SyncTimes } from './sync-times.ts';

interface Active {
  readonly segment: Segment;
  readonly file: DiskFile;
  bytes: number;
}

export class SegmentWriter {
  readonly syncTimes = new SyncTimes();
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #segmentBytesMax: number;
  readonly #encoder = new BatchEncoder();
  #active: Active | undefined;
  #lastSequence: number;
  #number: number;
  #previous: number;
  #failure: unknown;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(options: {
    readonly disk: Disk;
    /** Of the segments; it exists. */
    readonly directory: string;
    readonly clock: Pick<Clock, 'monotonicMs'>;
    /** A new segment starts rather than exceed this size; a larger batch gets its own segment. */
    readonly segmentBytesMax: number;
    /** The highest sequence of the existing segments. */
    readonly lastSequence: number;
    /** The number of the first batch to be written. */
    readonly number: number;
    /** The checksum of the batch before that. */
    readonly previous: number;
  }) {
    this.#disk = options.disk;
    this.#directory = options.directory;
    this.#clock = options.clock;
    this.#segmentBytesMax = options.segmentBytesMax;
    this.#lastSequence = options.lastSequence;
    this.#number = options.number;
    this.#previous = options.previous;
  }

  /** The position of the next batch if it starts a segment. */
  get next(): { readonly sequence: number; readonly number: number } {
    return { sequence: this.#lastSequence + 1, number: this.#number };
  }

  /** The next batch starts a new segment, and a new chain from `previous`. */
  async beginAgain(previous: number): Promise<void> {
    await this.close();
    this.#previous = previous;
  }

  /** Throws `DISK_FAILED`; after one failure, every call does. */
  write(content: Omit<Batch, 'number' | 'previous'>): Promise<PlacedBatch> {
    const { hardState, truncateFrom, entries } = content;
    const batch = { hardState, truncateFrom, entries, number: this.#number, previous: this.#previous };
    const { bytes, header } = this.#encoder.encode(batch);
    return onDisk(`writing the log in ${this.#directory}`, async () => {
      if (this.#failure !== undefined) throw new Error('an earlier write failed', { cause: this.#failure });
      try {
        const { segment, offset } = await this.#append(bytes, header.firstIndex);
        this.#number += 1;
        this.#previous = header.checksum;
        return { segment, offset, header, entries: batch.entries };
      } catch (error) {
        this.#failure = error;
        throw error;
      }
    });
  }

  async close(): Promise<void> {
    await this.#active?.file.close();
    this.#active = undefined;
  }

  async #append(bytes: Uint8Array, firstIndex: LogIndex): Promise<{ segment: Segment; offset: number }> {
    // Most writes await nothing before they start: the disk works while the caller applies entries.
    let active = this.#active;
    if (active === undefined || active.bytes + bytes.length > this.#segmentBytesMax)
      active = await this.#begin(firstIndex);
    if (this.#clock.monotonicMs() - this.#lookedMs >= storageLimits.logInPlaceMs)
      await this.#expectInPlace(active);
    const offset = active.bytes;
    const before = this.#clock.monotonicMs();
    await active.file.write(bytes, offset);
    this.syncTimes.add(this.#clock.monotonicMs() - before);
    active.bytes += bytes.length;
    return { segment: active.segment, offset };
  }

  /** Throws if the file was deleted or hidden by a mount, where a restart would not find it (W4). */
  async #expectInPlace({ segment, file }: Active): Promise<void> {
    this.#lookedMs = this.#clock.monotonicMs();
    if (await file.isInPlace()) return;
    throw new Error(`${segment.path} was removed while it was in use, or something is mounted over it`);
  }

  async #begin(firstIndex: LogIndex): Promise<Active> {
    await this.close();
    this.#lastSequence += 1;
    const segment = nameSegment(this.#directory, this.#lastSequence, firstIndex);
    const file = await this.#disk.openToWriteThrough(segment.path);
    this.#active = { segment, file, bytes: 0 };
    await this.#disk.syncDirectory(this.#directory);
    return this.#active;
  }
}
