// Watches the free space for entries. A full disk must be detected before a write fails, because that stops
// the peer.
// A1. The disk is full from below `diskFullBytes` until `diskRoomBytes` are free again. The remainder is a
//     reserve for terms, votes, compaction and writes already in flight.
// A2. The disk is polled every `diskLookMs`, because other programs also fill it, and as soon as the writes
//     since the last poll may have reached the reserve.
// A3. Other programs may use up the reserve. A write that then finds no space reports it, and is retried at
//     each poll for as long as there is a listener. The peer acknowledges nothing meanwhile, and resumes when
//     there is space.

import { raftDefaults } from '../../../raft/config.ts';
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import { storageLimits } from './limits.ts';
import type { Meter } from './meter.ts';

assert(
  raftDefaults.uncommittedBytesMax * 2 <= storageLimits.diskFullBytes,
  'the reserve holds what a leader may have in flight',
);

export class SpaceWatch {
  readonly #disk: Meter;
  readonly #directory: string;
  readonly #clock: Pick<Clock, 'after'>;
  #listener: ((full: boolean) => void) | undefined;
  #free: number | undefined;
  /** Bytes written at the time of the last poll. */
  #writtenBefore = 0;
  #isFull = false;
  #isPolling = false;
  /** Writes that found no space; each is called with whether to retry. */
  #waiting: ((again: boolean) => void)[] = [];
  #cancelPoll: () => void = () => undefined;

  constructor(options: {
    readonly disk: Meter;
    readonly directory: string;
    readonly clock: Pick<Clock, 'after'>;
  }) {
    this.#disk = options.disk;
    this.#directory = options.directory;
    this.#clock = options.clock;
  }

  /** Free bytes at the last poll; undefined before the first. */
  get free(): number | undefined {
    return this.#free;
  }

  /**
   * Replaces the listener, which is called on each change. Until its first call, it may assume that there is
   * space.
   */
  start(listener: (full: boolean) => void): void {
    this.#cancelPoll();
    this.#listener = listener;
    if (this.#isFull) listener(true);
    this.#pollAgain();
  }

  /** Something was written. */
  onWritten(): void {
    if (this.#free === undefined || this.#isFull) return;
    const left = this.#free - (this.#disk.bytesWritten - this.#writtenBefore);
    if (left < storageLimits.diskFullBytes) void this.#poll();
  }

  /** A3. Resolves with true at the next poll, or with false once there is no listener. */
  waitForSpace(): Promise<boolean> {
    if (this.#listener === undefined) return Promise.resolve(false);
    this.#notify(true);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  stop(): void {
    this.#listener = undefined;
    this.#cancelPoll();
    this.#release(false);
  }

  #release(again: boolean): void {
    for (const resolve of this.#waiting.splice(0)) resolve(again);
  }

  #pollAgain(): void {
    this.#release(true);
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
    const isFull = this.#free < (this.#isFull ? storageLimits.diskRoomBytes : storageLimits.diskFullBytes);
    this.#notify(isFull);
  }

  #notify(isFull: boolean): void {
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    this.#listener?.(isFull);
  }
}
