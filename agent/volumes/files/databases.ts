// Recognises the files of common databases. Even while its program is stopped, an old one next to newer ones
// corrupts the database.

import { OrionError } from '../../../src/lib/errors.ts';
import { nameBytesMax } from '../../../src/model/volumes/file-names.ts';
import { type Entry, parentOf, separator, quotePath } from '../copier/entry.ts';
import type { Tree } from '../copier/tree.ts';
import type { Source } from './sources.ts';

/** At the top of the data of PostgreSQL, MySQL or MariaDB, and MongoDB. */
const markers = ['PG_VERSION', 'ibdata1', 'WiredTiger'];
const configuration = /\.(conf|cnf)$/;
/** SQLite replays these onto whichever file has their name. */
export const journals = ['-wal', '-journal'];

const canExist = (path: string): boolean => path.length - path.lastIndexOf(separator) <= nameBytesMax;

/** Throws CONFLICT if the file `path` is incomplete without a journal in `source`. */
export async function assertNoJournal(source: Source, path: string): Promise<void> {
  for (const journal of journals.map((ending) => path + ending).filter(canExist)) {
    if (((await source.find(journal))?.size ?? 0) > 0)
      throw new OrionError(
        'CONFLICT',
        `${quotePath(path)} is incomplete without its journal ${quotePath(journal)}: restore their directory, or the whole volume.`,
      );
  }
}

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
    return canExist(other) && !files.has(other) && hasContent(other);
  };
  for (const path of files) {
    if (configuration.test(path)) continue;
    if (isInDatabase(parentOf(path)) || journals.some((ending) => mixesJournal(path, ending)))
      throw new OrionError(
        'CONFLICT',
        `${quotePath(path)} is part of a database, whose files only work together: restore the whole volume, or a path outside of the database.`,
      );
  }
}
