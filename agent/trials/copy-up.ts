// Accounts for the copy-up of overlayfs, which copies a file in full when a program first opens it for
// writing. PostgreSQL's recovery opens all files of its database that way, to sync them. So a trial needs
// space for the whole database, and copies it before the deadline of its service begins.

import * as fs from 'node:fs';
import { join } from 'node:path';

/** Such as `postgresql/18/docker`. */
const depthMax = 3;
/** The search ends after so many entries, since the volume may be a large library. */
const searchedEntriesMax = 20_000;
/** A slow disk copies this much. */
const copiedBytesPerMs = 10_000;

export interface Databases {
  /** Relative to the volume. */
  readonly files: readonly string[];
  readonly bytes: number;
}

/** The files of all PostgreSQL databases in `data`, which must not change meanwhile. */
export async function findDatabases(data: string, signal: AbortSignal): Promise<Databases> {
  const files: string[] = [];
  let bytes = 0;
  const directories = await findDataDirectories(data);
  for (const directory of directories)
    for await (const entry of await fs.promises.opendir(join(data, directory))) {
      signal.throwIfAborted();
      const path = join(directory, entry.name);
      if (!isReadableName(entry)) continue;
      if (entry.isDirectory()) directories.push(path);
      if (!entry.isFile()) continue;
      files.push(path);
      bytes += (await fs.promises.lstat(join(data, path))).size;
    }
  return { files, bytes };
}

/** `data`: an overlay that no service uses yet. */
export async function copyUp(data: string, { files }: Databases, signal: AbortSignal): Promise<void> {
  for (const file of files) {
    signal.throwIfAborted();
    await (await fs.promises.open(join(data, file), 'r+')).close();
  }
}

/**
 * Returns a meter of the time for which programs may have waited for the copies of other files: the time in which the disk has
 * been filling. Others write to that disk, too, so a sudden loss of space counts for no more time than has passed.
 */
export function copyingTime(freeBytes: () => number, nowMs = (): number => performance.now()): () => number {
  let last = { bytes: freeBytes(), ms: nowMs() };
  let totalMs = 0;
  return () => {
    const next = { bytes: freeBytes(), ms: nowMs() };
    totalMs += Math.min(next.ms - last.ms, Math.max(0, last.bytes - next.bytes) / copiedBytesPerMs);
    last = next;
    return totalMs;
  };
}

async function findDataDirectories(data: string): Promise<string[]> {
  const found: string[] = [];
  const queue = [{ path: '', depth: 0 }];
  let searched = 0;
  for (const { path, depth } of queue) {
    if (fs.existsSync(join(data, path, 'global/pg_control'))) found.push(path);
    else if (depth < depthMax && searched < searchedEntriesMax)
      for await (const entry of await fs.promises.opendir(join(data, path))) {
        if (++searched > searchedEntriesMax) break;
        if (entry.isDirectory() && isReadableName(entry))
          queue.push({ path: join(path, entry.name), depth: depth + 1 });
      }
  }
  return found;
}

/** Node replaces bytes that are not UTF-8, and cannot open the result. */
const isReadableName = ({ name }: fs.Dirent): boolean => !name.includes('\uFFFD');
