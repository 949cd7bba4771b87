// Holds disk space in the `reserve/` of a data directory, so that a peer or an agent can start and free space on a disk that is full.
//
// R1. The reserve is only space. Every write that uses it is checked and synced like any other, so no promise depends on it.
// R2. It is released piece by piece, just before a write that has failed is repeated: the program that has filled the disk may take
//     whatever is free a moment later. What is left over is taken back.
// R3. The pieces have random bytes, because ZFS and btrfs compress, and ZFS ignores fallocate(2). They are separate files, because
//     btrfs frees only whole extents, and a disk may lack inodes.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { unrefClock } from '../../lib/clock.ts';
import { isOrionError, messageOf } from '../../lib/errors.ts';
import { KiB, MiB } from '../../lib/limits.ts';
import { sleep } from '../../lib/until.ts';
import { readDiskSpace } from './disk-space.ts';

export const reserveName = 'reserve';

const pieceBytes = 256 * KiB;
/** Of the size of a small disk. */
const shareMax = 0.02;
/** A refill leaves this much free. */
const leftBytesMin = 2 * MiB;
const refillMs = 2_000;
/** Later attempts release more, and pause first: ZFS frees space only after some seconds. */
const promptAttempts = 16;
const pauseMs = 250;

/** By data directory: schedules a refill. */
const refills = new Map<string, () => void>();

/** Whether an operation failed only because the disk is full. LevelDB reports that only as text. */
export function isOutOfSpace(error: unknown): boolean {
  return (
    isOrionError(error, 'DISK_FULL') ||
    /No space left on device|ENOSPC|Disk quota exceeded|EDQUOT/i.test(messageOf(error))
  );
}

/** Fills the reserve in the background, and again after each release. Returns the function that ends this. */
export function keepReserve(directory: string, bytesMax: number): () => Promise<void> {
  const ending = new AbortController();
  const { signal } = ending;
  let isDue = true;
  let filling: Promise<void> | undefined;
  const refill = async (delayMs: number): Promise<void> => {
    for (let waitMs = delayMs; isDue && !signal.aborted; waitMs = refillMs) {
      await sleep(waitMs, { clock: unrefClock, signal }).catch(() => {});
      isDue = false;
      if (!(await fill(directory, bytesMax, signal).catch(() => false))) isDue = true;
    }
    filling = undefined;
  };
  filling = refill(0);
  refills.set(directory, () => {
    isDue = true;
    filling ??= refill(refillMs);
  });
  return async () => {
    refills.delete(directory);
    ending.abort();
    await filling;
  };
}

/** Returns whether the reserve is whole. Each piece is synced, so that no later sync waits for all of them. */
async function fill(directory: string, bytesMax: number, signal: AbortSignal): Promise<boolean> {
  const reserve = join(directory, reserveName);
  const { sizeBytes } = await readDiskSpace(directory);
  const pieces = Math.floor(Math.min(bytesMax, sizeBytes * shareMax) / pieceBytes);
  for (let at = 0; at < pieces; at += 1) {
    const path = join(reserve, String(at));
    if ((await fs.promises.stat(path).catch(() => undefined))?.size === pieceBytes) continue;
    if (signal.aborted || (await readDiskSpace(directory)).freeBytes < leftBytesMin + pieceBytes)
      return false;
    if (!fs.existsSync(reserve)) await fs.promises.mkdir(reserve, 0o700);
    await fs.promises.writeFile(path, randomBytes(pieceBytes), { mode: 0o600, flush: true });
  }
  return true;
}

/** Frees `count` pieces. Returns false if there was none. */
export function releaseReserve(directory: string, count = 1): boolean {
  const reserve = join(directory, reserveName);
  try {
    const names = fs.readdirSync(reserve).slice(0, count);
    for (const name of names) fs.unlinkSync(join(reserve, name));
    refills.get(directory)?.();
    return names.length > 0;
  } catch {
    return false; // The caller reports the write that has failed.
  }
}

/** Repeats `work` while it finds the disk full and the reserve lasts (R2). It must be safe to interrupt. */
export async function withReserve<Result>(
  directory: string,
  work: () => Promise<Result> | Result,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      const isPrompt = attempt <= promptAttempts;
      if (!isPrompt) await sleep(pauseMs);
      if (!releaseReserve(directory, isPrompt ? 1 : attempt - promptAttempts)) throw error;
    }
  }
}
