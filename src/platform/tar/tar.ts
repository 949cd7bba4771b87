// Folders as tar files and back: for the sources of services, and for `orion cp`.
//
// T1. The same content gives the same bytes on every machine: no times, owners or groups, and one order.
// T2. An archive is made while it is read, from any offset, and never held: memory stays flat however large it is.
// T3. A file that changed since the folder was listed ends the reading with an error. So no archive mixes two states of a file.

import { entriesOf, type ListOptions } from './directory-entries.ts';
import { archiveOf, lengthOf } from './file-contents.ts';
import { blockBytes } from './tar-header.ts';
import { Unpacking, type UnpackLimits, type Unpacked } from './unpacking.ts';

export interface PackedDirectory {
  /** Of the tar file. */
  readonly bytes: number;
  /** Files, links and, in a copy, folders. */
  readonly entries: number;
  /** Of each file, folder and link on the disk: a text that is another one after each change. */
  versions(): ReadonlyMap<string, string>;
  /** The tar file from `offset` on, as often as needed. Throws `CONFLICT` when a file has changed. */
  read(offset?: number): AsyncGenerator<Uint8Array, void, undefined>;
}

/**
 * Lists `folder`, whose files are read later. Throws `INVALID` with the path of each entry that is no file, folder or link within the
 * folder, `TOO_LARGE`, or `USAGE` if the folder cannot be read.
 */
export async function packDirectory(directory: string, options: ListOptions): Promise<PackedDirectory> {
  const entries = await entriesOf(directory, options);
  const end = 2 * blockBytes;
  const bytes = entries.reduce((sum, entry) => sum + lengthOf(entry), end);
  return {
    bytes,
    entries: entries.length,
    versions: () => new Map(entries.map(({ file, mode, version }) => [file, `${mode} ${version}`])),
    read: (offset = 0) => archiveOf(entries, { offset, remedy: options.remedy }),
  };
}

/**
 * Writes the files of a tar file below `folder`, which exists. Reads `source` to its end. Throws `INVALID` with the path of an entry that
 * could land or lead outside the folder, `TOO_LARGE` for an archive that exceeds `limits`, and `MALFORMED` for a damaged one; files that
 * were written by then stay.
 */
export async function unpackArchive(
  source: AsyncIterable<Uint8Array>,
  directory: string,
  limits: UnpackLimits,
): Promise<Unpacked> {
  return new Unpacking(directory, limits).run(source);
}
