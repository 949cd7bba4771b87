// Keeps a copy of a data directory before it is migrated. The release that wrote the directory can start on that copy.

import { constants, existsSync } from 'node:fs';
import { copyFile, link, mkdir, open, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { fsyncDirectory } from '../../platform/fs/durable-file.ts';
import { removeTree } from '../../platform/fs/remove-tree.ts';
import { reserveName } from '../../platform/fs/reserve.ts';
import { onDisk } from '../storage/faults.ts';
import { lockDirectory } from '../storage/lock.ts';
import { versionJump } from './begin.ts';

const prefix = 'before-migration';

/** Their files are large and never change, so the copy links to them. */
const linked = new Set(['archives', 'backups']);

/**
 * The copy is inside `directory`, which may be a mount point. It is named after the last entry of the log, so a repeated
 * attempt finds it. Throws DIRECTORY_LOCKED or DISK_FAILED.
 */
export async function keepDirectory(directory: string, lastIndex: number): Promise<string> {
  const kept = join(directory, `${prefix}-${lastIndex}`);
  if (existsSync(kept)) return kept;
  const partial = join(directory, `${prefix}.partial`);
  const lock = await lockDirectory(directory);
  try {
    await onDisk(`copying ${directory} to ${kept}`, async () => {
      await removeTree(partial);
      await copyEntries({ from: directory, to: partial, isLinked: false });
      await rename(partial, kept);
      await fsyncDirectory(directory);
    });
  } finally {
    await lock.release();
  }
  return kept;
}

/** The copy of a migration, if nothing but recoveries have happened since: its command may have been interrupted. */
export async function findKeptDirectory(directory: string, lastIndex: number): Promise<string | undefined> {
  const isLatest = (name: string): boolean =>
    name.startsWith(prefix) && (lastIndex - Number(name.slice(prefix.length + 1))) % versionJump === 0;
  const name = (await readdir(directory)).find(isLatest);
  return name && join(directory, name);
}

async function copyEntries({
  from,
  to,
  isLinked,
}: {
  readonly from: string;
  readonly to: string;
  readonly isLinked: boolean;
}): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (entry.name === 'LOCK' || entry.name === reserveName || entry.name.startsWith(prefix)) continue;
    const paths = { from: join(from, entry.name), to: join(to, entry.name) };
    if (entry.isDirectory()) await copyEntries({ ...paths, isLinked: isLinked || linked.has(entry.name) });
    else if (entry.isFile()) await (isLinked ? link : copyDurably)(paths.from, paths.to);
  }
  await fsyncDirectory(to);
}

async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  const file = await open(to);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
