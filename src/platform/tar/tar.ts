// Packs directories into tar files and unpacks them, for service sources and `orion cp`.
//
// T1. The same content gives the same bytes on every machine: no times, owners or groups, and one order.
// T2. An archive is generated as it is read, from any offset, so memory use is independent of its size.
// T3. Reading fails if a file has changed since the listing, so no archive mixes two versions of a file.

import { entriesOf, type ListOptions } from './directory-entries.ts';
import type { ArchiveLimits } from './entry-filter.ts';
import { archiveOf, lengthOf } from './file-contents.ts';
import { blockBytes } from './tar-header.ts';
import { type Unpacked, Unpacking } from './unpacking.ts';

export interface PackedDirectory {
  /** Of the tar file. */
  readonly bytes: number;
  /** Files, links and, in a copy, directories. */
  readonly entries: number;
  /** For each entry on disk, a string that changes whenever the entry does. */
  versions(): ReadonlyMap<string, string>;
  /** The tar file from `offset` on, as often as needed. Throws `CONFLICT` when a file has changed. */
  read(offset?: number): AsyncGenerator<Uint8Array, void, undefined>;
}

/**
 * Lists `directory`; its files are read later. Throws `INVALID` with each entry that is not a file, directory or internal link,
 * `TOO_LARGE`, or `USAGE` if the directory cannot be read.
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
 * Unpacks `source`, which is read to its end, into the existing `directory`. Throws `INVALID` for an entry that could land or
 * lead outside it, `TOO_LARGE` beyond `limits`, and `MALFORMED` for a damaged archive. Files written before an error remain.
 */
export async function unpackArchive(
  source: AsyncIterable<Uint8Array>,
  directory: string,
  limits: ArchiveLimits,
): Promise<Unpacked> {
  return new Unpacking(directory, limits).run(source);
}
