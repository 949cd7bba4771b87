// Watches the free space for entries. A full disk must be detected before a write fails, because that stops
// the peer.
// A1. The disk is full from below `diskFullBytes` until `diskRoomBytes` are free again. The remainder is
//     for terms, votes, compaction and writes already in flight.
// A2. The disk is polled every `diskLookMs`, because other programs also fill it, and as soon as the writes
//     since the last poll may have reached that limit.
// A3. Other programs may use up the remainder. A write that then finds no space is retried with a piece of the
//     reserve (src/platform/fs/reserve.ts).
// A4. Without one, the disk is exhausted, and the write is retried at each poll for as long as there is a
//     listener. The peer acknowledges nothing meanwhile, and resumes when there is space.

import { raftDefaults } from '../../../raft/config.ts';
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { Space } from '../peer/ports.ts';
import { storageLimits } from './limits.ts';
import type { Meter } from './meter.ts';

assert(
  raftDefaults.uncommittedBytesMax * 2 <= storageLimits.diskFullBytes,
  'the remainder holds what a leader may have in flight',
);

export class SpaceWatch {
  readonly #disk: Meter;
  readonly #directory: string;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #releaseReserve: () => boolean;
  #listener: ((space: Space) => void) | undefined;
  #free: number | undefined;
  /** Bytes written at the time of the last poll. */
  #writtenBefore = 0;
  #space: Space = 'free';
  /** Pieces of the reserve that were released since the last poll. */
  #releases = 0;
  #isPolling = false;
  /** Writes that found no space; each is called with whether to retry. */
  #waiting: ((again: boolean) => void)[] = [];
  #cancelPoll: () => void = () => undefined;

  constructor(options: {
    readonly disk: Meter;
    readonly directory: string;
    readonly clock: Pick<Clock, 'after'>;
    /** Frees a piece, or returns false. */
    readonly releaseReserve: () => boolean;
  }) {
    this.#disk = options.disk;
    this.#directory = options.directory;
    this.#clock = options.clock;
    this.#releaseReserve = options.releaseReserve;
  }

  /** Free bytes at the last poll; undefined before the first. */
  get free(): number | undefined {
    return this.#free;
  }

  /**
   * Replaces the listener, which is called on each change. Until its first call, it may assume that there is
   * space.
   */
  start(listener: (space: Space) => void): void {
    this.#cancelPoll();
    this.#listener = listener;
    if (this.#space !== 'free') listener(this.#space);
    this.#pollAgain();
  }

  /** Something was written. */
  onWritten(): void {
    if (this.#free === undefined || this.#space !== 'free') return;
    const left = this.#free - (this.#disk.bytesWritten - this.#writtenBefore);
    if (left < storageLimits.diskFullBytes) void this.#poll();
  }

  /** A3, A4. Resolves with true when the write is to be retried, or with false once there is no listener. */
  waitForSpace(): Promise<boolean> {
    if (this.#listener === undefined) return Promise.resolve(false);
    if (this.#releases < storageLimits.releasesPerPollMax) {
      const isReleased = this.#releaseReserve();
      this.#releases += 1;
      this.#notify(isReleased ? 'full' : 'exhausted');
      if (isReleased) return Promise.resolve(true);
    }
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  stop(): void {
    this.#listener = undefined;
    this.#cancelPoll();
    this.#resume(false);
  }

  #resume(again: boolean): void {
    for (const resolve of this.#waiting.splice(0)) resolve(again);
  }

  #pollAgain(): void {
    if (this.#space === 'exhausted' && this.#waiting.length === 0) this.#notify('full');
    this.#releases = 0;
    this.#resume(true);
    this.#cancelPoll = this.#clock.after(limits.diskLookMs, () => this.#pollAgain(), 'periodic');
    void this.#poll();
  }

  async #poll(): Promise<void> {
    if (this.#isPolling || this.#listener === undefined) return;
    this.#isPolling = true;
    const written = this.#disk.bytesWritten;
    try {
      this.#free = await this.#disk.freeBytes(this.#directory);
      this.#writtenBefore = written;
    } catch {
      return; // The next write detects a failed disk.
    } finally {
      this.#isPolling = false;
    }
    const { diskFullBytes, diskRoomBytes } = storageLimits;
    if (this.#free >= diskRoomBytes && this.#waiting.length === 0) this.#notify('free');
    else if (this.#free < diskFullBytes && this.#space === 'free') this.#notify('full');
  }

  #notify(space: Space): void {
    if (space === this.#space) return;
    this.#space = space;
    this.#listener?.(space);
  }
}
