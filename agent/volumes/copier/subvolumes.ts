// btrfs subvolumes, which can be snapshotted. Without root or btrfs-progs, a volume is a plain directory. `removeTree` removes both.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { bulkTool } from '../../../src/platform/process/run.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { requireTool, tryTool } from './tools.ts';

const subvolumeInode = 256;

export const isOnBtrfs = (path: string): boolean => process.getuid?.() === 0 && traitsOf(path).hasSubvolumes;

export const isSubvolume = (path: string): boolean =>
  isOnBtrfs(path) && fs.statSync(path).ino === subvolumeInode;

/** Creates the directory for the files of a volume. */
export async function createDataDirectory(path: string): Promise<void> {
  const created = isOnBtrfs(dirname(path))
    ? await tryTool(['btrfs', 'subvolume', 'create', path], bulkTool)
    : undefined;
  if (created === undefined || created.error !== undefined) fs.mkdirSync(path, 0o755);
}

/** It is writable, so that `removeTree` can remove one that a crash has left. */
export const createSnapshot = (from: string, to: string): Promise<void> =>
  requireTool(['btrfs', 'subvolume', 'snapshot', from, to], bulkTool);

/** Much faster than `removeTree`, which does the work if this fails. */
export async function dropSnapshot(path: string): Promise<void> {
  if (fs.existsSync(path)) await tryTool(['btrfs', 'subvolume', 'delete', path], bulkTool);
}
