// Finds the paths that show the files of an original, whatever their spelling: through symbolic links, bind
// mounts and hard links.

import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { fileSystemOf, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { RunError, streamOutput } from '../../../src/platform/process/run.ts';
import { locate } from '../../paths/locate.ts';
import { waitMs } from './measurements.ts';

/** Where a path leads. */
export interface ResolvedPath {
  readonly written: string;
  /** Without links, if it exists and responds. */
  readonly path: string;
  readonly device: string;
  readonly mountPoint: string;
  /** From the root of its file system. */
  readonly onDevice: string;
}

export async function resolvePath(written: string): Promise<ResolvedPath> {
  const location = await locate(written, { timeoutMs: waitMs });
  const path = location.kind === 'found' ? location.path : written;
  const { device = '', root = '/', point = '/' } = fileSystemOf(path, readMountTable()) ?? {};
  return { written, path, device, mountPoint: point, onDevice: join(root, relative(point, path)) };
}

export const contains = (outer: ResolvedPath, inner: ResolvedPath): boolean =>
  isWithin(inner.path, [outer.path]) ||
  (inner.device === outer.device && isWithin(inner.onDevice, [outer.onDevice]));

/**
 * Those of `others` that have hard links to files of `own`. It walks them only if `own` has links to the
 * outside.
 */
export async function findHardLinked(
  own: ResolvedPath,
  others: readonly ResolvedPath[],
  signal: AbortSignal,
): Promise<string[]> {
  const candidates = others.filter((other) => other.device === own.device && !contains(own, other));
  if (candidates.length === 0) return [];
  /** By inode: the number of its names outside. */
  const outside = new Map<string, number>();
  for await (const { inode, links } of linkedFilesIn(own.path, [], signal)) {
    const left = (outside.get(inode) ?? links) - 1;
    if (left > 0) outside.set(inode, left);
    else outside.delete(inode);
  }
  const linked: string[] = [];
  for (const { path, written } of outside.size > 0 ? candidates : []) {
    for await (const { inode } of linkedFilesIn(path, ['-samefile', own.path, '-prune', '-o'], signal)) {
      if (!outside.has(inode)) continue;
      linked.push(written);
      break;
    }
  }
  return linked;
}

async function* linkedFilesIn(
  path: string,
  filter: readonly string[],
  signal: AbortSignal,
): AsyncGenerator<{ readonly inode: string; readonly links: number }> {
  const command = ['find', path, '-xdev', ...filter, '-type', 'f', '-links', '+1', '-printf', '%D:%i %n\\n'];
  const output = Readable.from(streamOutput(command, { signal }));
  try {
    for await (const line of createInterface(output)) {
      const [inode = '', links] = line.split(' ');
      yield { inode, links: Number(links) };
    }
  } catch (error) {
    // find fails if a file vanishes meanwhile, and still prints the others.
    if (!(error instanceof RunError) || error.kind !== 'exited') throw error;
  } finally {
    output.on('error', () => {}).destroy();
  }
}
