// Lists a directory tree in a deterministic order. Entries that an archive cannot hold, or that lead outside the directory, are
// refused before any file is read.

import { type Dirent, lstatSync, readdirSync, readlinkSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { linkFault } from './link-target.ts';
import type { TarEntry } from './tar-header.ts';
import { TimeSlices } from './time-slices.ts';

/** Decides whether an entry of one directory is packed. */
export type Selection = (name: string, isDirectory: boolean) => boolean;

export interface ListOptions {
  /** Called for each directory (relative; '' for the root) before its entries. Default: pack everything. */
  readonly select?: ((directory: string) => Selection) | undefined;
  /** Packs only this entry, under the name `as`. */
  readonly only?: { readonly name: string; readonly as: string } | undefined;
  /** Also keeps permissions and empty directories. Otherwise only the executable bit is kept, as in git. */
  readonly isCopy?: boolean | undefined;
  readonly entriesMax: number;
  /** What to do about entries that cannot be packed. */
  readonly remedy?: string | undefined;
}

export interface DirectoryEntry extends TarEntry {
  /** On the disk. */
  readonly file: string;
  /** Detects a later change of the file or link. */
  readonly version: string;
}

/** Problems listed in one error. */
const faultsMax = 20;

/** Throws `INVALID` with the entries that cannot be packed, `TOO_LARGE`, or `USAGE` if a directory cannot be read. */
export async function entriesOf(directory: string, options: ListOptions): Promise<readonly DirectoryEntry[]> {
  const { entriesMax, remedy } = options;
  const entries: DirectoryEntry[] = [];
  const faults: string[] = [];
  const slices = new TimeSlices();
  for (const found of walk(directory, options)) {
    if (typeof found === 'string') faults.push(found);
    else entries.push(found);
    if (slices.isOver) await slices.next();
    if (entries.length <= entriesMax) continue;
    throw new OrionError(
      'TOO_LARGE',
      `${directory} holds more than ${entriesMax} files${remedy === undefined ? '' : `. ${remedy}`}`,
    );
  }
  if (faults.length > 0) {
    const reported = faults.toSorted().slice(0, faultsMax);
    if (faults.length > faultsMax) reported.push(`and ${faults.length - faultsMax} more`);
    const end = remedy === undefined ? '' : `. ${remedy}`;
    throw new OrionError('INVALID', `${directory} cannot be packed: ${reported.join('; ')}${end}`);
  }
  return entries.sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Entries, and what is wrong with those that cannot be packed. */
function* walk(directory: string, options: ListOptions): Generator<DirectoryEntry | string, void, undefined> {
  const { only, select, isCopy = false } = options;
  /** Relative on the disk, and in the archive. */
  const directories = [{ inside: '', path: '' }];
  for (let next = directories.pop(); next !== undefined; next = directories.pop()) {
    const { inside, path } = next;
    const isTop = inside === '';
    const isSelected = select?.(inside);
    for (const found of contentOf(join(directory, inside))) {
      const { name } = found;
      if (isTop && only !== undefined && only.name !== name) continue;
      if (isSelected !== undefined && !isSelected(name, found.isDirectory())) continue;
      const at = {
        inside: isTop ? name : `${inside}/${name}`,
        path: isTop ? (only?.as ?? name) : `${path}/${name}`,
      };
      if (found.isDirectory()) directories.push(at);
      if (!found.isDirectory() || isCopy) yield entryAt(join(directory, at.inside), at, { found, isCopy });
    }
  }
}

function contentOf(directory: string): readonly Dirent[] {
  try {
    return readdirSync(directory, { withFileTypes: true });
  } catch (error) {
    throw new OrionError('USAGE', `cannot read the directory ${directory}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

function entryAt(
  file: string,
  { inside, path }: { readonly inside: string; readonly path: string },
  { found, isCopy }: { readonly found: Dirent; readonly isCopy: boolean },
): DirectoryEntry | string {
  if (found.name.includes('\uFFFD')) return `${inside}: its name is not UTF-8: rename it`;
  try {
    if (found.isSymbolicLink()) {
      const target = readlinkSync(file);
      const fault = linkFault(path, target);
      if (fault !== undefined) return `${inside}: ${fault}`;
      return { path, kind: 'link', mode: 0o777, bytes: 0, target, file, version: target };
    }
    const stats = lstatSync(file);
    const permissions = stats.mode & 0o777;
    if (stats.isDirectory()) return { path, kind: 'folder', mode: permissions, bytes: 0, file, version: '' };
    if (!stats.isFile()) return `${inside}: it is not a file, directory or link`;
    const mode = isCopy ? permissions : (permissions & 0o100) === 0 ? 0o644 : 0o755;
    return { path, kind: 'file', mode, bytes: stats.size, file, version: versionOf(stats) };
  } catch (error) {
    return `${inside}: ${messageOf(error)}`;
  }
}

/** Changes whenever the file does. */
export const versionOf = ({ ino, size, ctimeMs }: Stats): string => `${ino} ${size} ${ctimeMs}`;
