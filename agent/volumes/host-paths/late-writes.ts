// Brings the files that the host has written between the last copy of a conversion and the covering of its
// path into the volume. No program may have started on that volume yet, so only this process changes it.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { bulkTool, runSync } from '../../../src/platform/process/run.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { statsOf } from './converted-path.ts';

/** File times lag behind the clock. */
const marginMs = 1_000;

const isSame = (a: fs.Stats, b: fs.Stats): boolean =>
  a.size === b.size && Math.abs(a.mtimeMs - b.mtimeMs) < 0.01;

/** `sinceMs`: when that copy began. */
export async function copyLateWrites(original: string, target: string, sinceMs: number): Promise<void> {
  const since = new Date(sinceMs - marginMs).toISOString();
  // The entries at the top have just been renamed, so all of them are listed.
  const command = ['find', original, '-xdev', '-newerct', since, '-printf', '%P\\0'];
  const paths = runSync(command, { ...bulkTool, outputBytesMax: 64 * 1024 ** 2 })
    .split('\0')
    .slice(0, -1);
  let hasCopied = false;
  for (const path of paths) {
    const [from, to] = [join(original, path), join(target, path)];
    const parent = dirname(to);
    if (statsOf(parent)?.isDirectory() !== true || fs.realpathSync(parent) !== parent) continue;
    const [own, other] = [statsOf(from), statsOf(to)];
    if (
      own === undefined ||
      (other !== undefined && (!own.isFile() || !other.isFile() || isSame(own, other)))
    )
      continue;
    runSync(['cp', '-axT', '--', from, to], bulkTool);
    hasCopied = true;
  }
  if (hasCopied) await syncFileSystem(dirname(target));
}
