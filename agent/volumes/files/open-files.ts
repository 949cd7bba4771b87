// Finds the files that a process of this machine can still write to. It would not notice that one was
// replaced, and lose those writes.

import * as fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { groupBy } from '../../../src/lib/group-by.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import type { Entry } from '../copier/entry.ts';
import type { Tree } from '../copier/tree.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { mappedFilesOf, writableFilesOf } from '../pausing/processes.ts';

const processes = (): number[] => entriesIn('/proc').map(Number).filter(Number.isInteger);

/** Rejects with a message for the user if a program of the host writes to a file in `directory`, which is without links. */
export async function assertNoWriterIn(directory: string): Promise<void> {
  for (const pid of processes()) {
    await setImmediate(); // A search of all processes at once would delay the agent's heartbeats.
    for (const { inode, link } of [...writableFilesOf([pid]), ...mappedFilesOf([pid])]) {
      const path = unlessUnreadable(() => fs.readlinkSync(link)) ?? '';
      if (!isWithin(path, [directory])) continue;
      // In a container, the same path is another file.
      if (unlessUnreadable(() => fs.lstatSync(path, { bigint: true }).ino) !== inode) continue;
      const program = `${readOr(`/proc/${pid}/comm`).trim()} (process ${pid})`;
      throw new Error(`${program} has ${path} open for writing: close that file, or stop the program`);
    }
  }
}

/** The first of `entries` that a program has open for writing. */
export function findOpenFile(tree: Tree, entries: Iterable<Entry>): Entry | undefined {
  const pids = processes();
  const links = groupBy([...writableFilesOf(pids), ...mappedFilesOf(pids)], ({ inode }) => inode);
  for (const entry of entries) {
    // Other file systems have the same inode numbers.
    const isSame = ({ link }: { readonly link: string }): boolean =>
      unlessUnreadable(() => fs.statSync(link).dev === fs.lstatSync(tree.at(entry.path)).dev) === true;
    if (entry.kind === 'file' && links.get(entry.inode)?.some(isSame) === true) return entry;
  }
  return undefined;
}
