// Finds the files that a process of this machine can still write to. It would not notice that one was
// replaced, and lose those writes.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { groupBy } from '../../../src/lib/group-by.ts';
import { type Entry, quotePath } from '../copier/entry.ts';
import type { Tree } from '../copier/tree.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { mappedFilesOf, writableFilesOf } from '../pausing/processes.ts';

/** Throws CONFLICT. */
export function assertClosed(tree: Tree, entries: Iterable<Entry>): void {
  const pids = entriesIn('/proc').map(Number).filter(Number.isInteger);
  const links = groupBy([...writableFilesOf(pids), ...mappedFilesOf(pids)], ({ inode }) => inode);
  for (const { kind, path, inode } of entries) {
    // Other file systems have the same inode numbers.
    const isSame = ({ link }: { readonly link: string }): boolean =>
      unlessUnreadable(() => fs.statSync(link).dev === fs.lstatSync(tree.at(path)).dev) === true;
    if (kind === 'file' && links.get(inode)?.some(isSame) === true)
      throw new OrionError(
        'CONFLICT',
        `A program has ${quotePath(path)} open for writing. If it is a database, restore the whole volume. Otherwise, stop its service first.`,
      );
  }
}
