// `Work` is the context that all steps of one copy share: cancellation, progress, the disk reserve and
// warnings. A step calls `claim` or `requireSpace` before it writes.
//
// The engine calls the file system synchronously, which takes a fraction of the CPU time of the thread pool.
// So each loop calls `yield`.

import { setImmediate } from 'node:timers/promises';
import { isErrno, OrionError } from '../../../src/lib/errors.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { sleep } from '../../../src/lib/until.ts';
import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { copierLimits } from './limits.ts';

export interface CopyOptions {
  readonly signal?: AbortSignal | undefined;
  /** With the bytes read so far, and for a local copy the bytes in all. */
  readonly onProgress?: ((doneBytes: number, totalBytes?: number) => void) | undefined;
  /** The free space that copies leave to the Raft log and the services. Default: 1 GiB, or 10 % of a smaller disk. */
  readonly reserveBytes?: number | undefined;
}

/** A file of the engine, or a copy, is not as it was written. */
export class Damage extends Error {}

/** Whether an error in a holder's files will repeat. A lack of space, memory or descriptors passes. */
export const isDamage = (error: unknown): boolean =>
  error instanceof Damage ||
  isErrno(error, 'ENOENT', 'ENOTDIR', 'EISDIR', 'EEXIST', 'ENOTEMPTY', 'ELOOP', 'EIO', 'EPERM', 'EACCES') ||
  isErrno(error, 'EFBIG', 'EMLINK', 'ENAMETOOLONG', 'EINVAL');

const inMiB = (bytes: number): string => `${Math.ceil(bytes / MiB)} MiB`;

export class Work {
  /** The bytes to read, if they are known. */
  totalBytes: number | undefined;
  #directory: string;
  readonly #reserveBytesMax: number;
  readonly #options: CopyOptions;
  readonly #warnings = new Set<string>();
  #sliceEndMs = 0;
  #deadline: { readonly atMs: number; readonly error: Error } | undefined;
  #readBytes = 0;
  #grantedBytes = 0;

  /** `directory` is on the file system that the work writes to. */
  constructor(directory: string, options: CopyOptions, reserveBytesMax: number = copierLimits.reserveBytes) {
    this.#reserveBytesMax = reserveBytesMax;
    this.#directory = directory;
    this.#options = options;
  }

  get warnings(): string[] {
    return [...this.#warnings];
  }

  get readBytes(): number {
    return this.#readBytes;
  }

  get signal(): AbortSignal | undefined {
    return this.#options.signal;
  }

  warn(message: string): void {
    if (this.#warnings.size < copierLimits.warningsMax) this.#warnings.add(message);
  }

  /** Whether the time slice is over. Hot loops check it before `yield`, to skip the cost of `await`. */
  get isDue(): boolean {
    return performance.now() >= this.#sliceEndMs;
  }

  /** Gives the event loop a turn once the time slice is over. Throws if the work must end. */
  async yield(): Promise<void> {
    if (!this.isDue) return;
    await setImmediate();
    this.throwIfEnded();
    // A file that changes is read more than once. The amount must keep growing then, because an operation without progress fails.
    const isKnown = this.#readBytes <= (this.totalBytes ?? 0);
    this.#options.onProgress?.(this.#readBytes, isKnown ? this.totalBytes : undefined);
    this.#sliceEndMs = performance.now() + copierLimits.sliceMs;
  }

  throwIfEnded(): void {
    this.#options.signal?.throwIfAborted();
    if (this.#deadline !== undefined && performance.now() > this.#deadline.atMs) throw this.#deadline.error;
  }

  /** Makes `task` fail with `error` after `maxMs`. */
  async within<T>(maxMs: number, error: Error, task: () => Promise<T>): Promise<T> {
    this.#deadline = { atMs: performance.now() + maxMs, error };
    try {
      return await task();
    } finally {
      this.#deadline = undefined;
    }
  }

  countRead(bytes: number): void {
    this.#readBytes += bytes;
  }

  /** The following writes go to the file system of `directory`. The volumes of a group take turns. */
  writeTo(directory: string): void {
    if (directory !== this.#directory) [this.#directory, this.#grantedBytes] = [directory, 0];
  }

  /** Called before each write. Throws DISK_FULL. */
  claim(bytes: number): void {
    if (bytes > this.#grantedBytes) {
      const stepBytes = Math.max(bytes, copierLimits.reserveStepBytes);
      this.requireSpace(stepBytes);
      this.#grantedBytes = stepBytes;
    }
    this.#grantedBytes -= bytes;
  }

  /** Throws DISK_FULL unless `bytes` and `files` fit next to the reserve. */
  requireSpace(bytes: number, files = 0): void {
    const { reserveShare, reserveFiles } = copierLimits;
    const { freeBytes, sizeBytes, inodes, freeInodes } = readDiskSpaceSync(this.#directory);
    const reserve = this.#options.reserveBytes ?? Math.min(this.#reserveBytesMax, sizeBytes * reserveShare);
    const full = (reason: string): Error =>
      new OrionError('DISK_FULL', `not enough space in ${this.#directory}: ${reason}; free some space`);
    if (freeBytes - bytes < reserve)
      throw full(
        `${inMiB(freeBytes)} are free, the copy needs ${inMiB(bytes)} more and leaves ${inMiB(reserve)}`,
      );
    if (inodes > 0 && freeInodes - files < Math.min(reserveFiles, inodes * reserveShare))
      throw full('too few inodes are left');
  }
}

/** Returns a function that waits until `bytes` more are within the rate. */
export function rateLimit(bytesPerSecond: number, signal?: AbortSignal): (bytes: number) => Promise<void> {
  let dueMs = 0;
  return async (bytes) => {
    const nowMs = performance.now();
    dueMs = Math.max(dueMs, nowMs - copierLimits.sliceMs) + (bytes / bytesPerSecond) * 1_000;
    if (dueMs - nowMs > copierLimits.sliceMs) await sleep(dueMs - nowMs, { signal });
  };
}
