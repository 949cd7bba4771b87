// Reads when a file was created, which tells it from a later one with the same inode.
//
// Node gives up statx(2) for the rest of its process once any call of it fails with EINVAL, EPERM or EOPNOTSUPP, as for a path below
// `.zfs/shares`. From then on it reports the time of the last change instead. Such a process asks stat(1), so that all agree.

import * as fs from 'node:fs';
import { tryRunSync } from '../../src/platform/process/run.ts';

const knownMax = 1_024;
const limits = { timeoutMs: 10_000, outputBytesMax: 1_024 } as const;

/** By device, inode and time of the last change. */
const known = new Map<string, bigint>();

/** In nanoseconds, or 0 if it is unknown. `stats` are those of `path`, or of the file to which it leads. */
export function birthTimeOf(path: string, stats: fs.BigIntStats): bigint {
  const { dev, ino, birthtimeNs, ctimeNs } = stats;
  if (birthtimeNs !== ctimeNs || hasStatx()) return birthtimeNs;
  const key = `${dev} ${ino} ${ctimeNs}`;
  const birthNs = known.get(key) ?? askTool(path, stats);
  if (known.size >= knownMax) known.clear();
  if (birthNs !== undefined) known.set(key, birthNs);
  return birthNs ?? 0n;
}

/** /proc records no time of creation. */
const hasStatx = (): boolean => fs.statSync('/proc/self/', { throwIfNoEntry: false })?.birthtimeMs === 0;

function askTool(path: string, stats: fs.BigIntStats): bigint | undefined {
  const follow = stats.isSymbolicLink() ? [] : ['-L'];
  const { stdout, error } = tryRunSync(['stat', ...follow, '-c', '%.9W', '--', path], limits);
  return error === undefined ? BigInt(stdout.replaceAll(/\D/g, '')) : undefined;
}
