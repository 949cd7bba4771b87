// Recognises the files of common databases. Even while its program is stopped, an old one next to newer ones corrupts the database.

import { OrionError } from '../../../src/lib/errors.ts';
import { nameBytesMax } from '../../../src/model/volumes/file-names.ts';
import { type Entry, parentOf, separator, shown } from '../copier/entry.ts';
import type { Tree } from '../copier/tree.ts';

/** At the top of the data of PostgreSQL, MySQL or MariaDB, and MongoDB. */
const markers = ['PG_VERSION', 'ibdata1', 'WiredTiger'];
const configuration = /\.(conf|cnf)$/;
/** SQLite replays these onto whichever file has their name. */
const journals = ['-wal', '-journal'];

/** Throws CONFLICT. `written`: the entries that a restore would put into `tree`. */
export function assertNoDatabase(tree: Tree, written: readonly Entry[]): void {
  const files = new Set(written.filter(({ kind }) => kind === 'file').map(({ path }) => path));
  const hasContent = (path: string): boolean => (tree.entryAt(path)?.size ?? 0) > 0;
  const plain = new Set<string>();
  const isInDatabase = (directory: string): boolean => {
    if (plain.has(directory)) return false;
    if (markers.some((name) => hasContent(directory + separator + name))) return true;
    plain.add(directory);
    return directory !== '' && isInDatabase(parentOf(directory));
  };
  const mixesJournal = (path: string, ending: string): boolean => {
    const other = path.endsWith(ending) ? path.slice(0, -ending.length) : path + ending;
    return (
      other.length - other.lastIndexOf(separator) <= nameBytesMax && !files.has(other) && hasContent(other)
    );
  };
  for (const path of files) {
    if (configuration.test(path)) continue;
    if (isInDatabase(parentOf(path)) || journals.some((ending) => mixesJournal(path, ending)))
      throw new OrionError(
        'CONFLICT',
        `${shown(path)} is part of a database, whose files only work together: restore the whole volume, or a path outside of the database.`,
      );
  }
}
