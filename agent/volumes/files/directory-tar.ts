// Packs a directory of a volume into a tar file while it reads it, so a download needs no space on the node.

import { isUtf8 } from 'node:buffer';
import { encodeName } from '../../../src/model/volumes/file-names.ts';
import { gathered } from '../../../src/platform/tar/gathered.ts';
import { blockBytes, encodeHeader, paddedBytes } from '../../../src/platform/tar/tar-header.ts';
import { type Entry, isBelow, parentOf, separator } from '../copier/entry.ts';
import { type Source, TreeSource } from './sources.ts';

const kinds = { file: 'file', link: 'file', directory: 'folder', symlink: 'link' } as const;

/** Its entries begin with the name of the directory, or with `.` for the root. Each part is valid until the next. */
export const tarOf = (source: Source, directory: string): AsyncGenerator<Uint8Array> =>
  gathered(partsOf(source, directory));

async function* partsOf(source: Source, directory: string): AsyncGenerator<Uint8Array> {
  // A plain walk finds each file just before it is read, so an earlier change does no harm.
  const entries =
    source instanceof TreeSource ? source.walk(directory) : source.subtreeWithParents(directory);
  for await (const entry of entries) {
    const { path, kind, mode, size, target } = entry;
    if (kind === 'fifo' || (path !== directory && !isBelow(path, directory))) continue;
    const name = directory === '' ? `.${path}` : path.slice(parentOf(directory).length + 1);
    yield encodeHeader(
      {
        path: name.split(separator).map(textOf).join('/'),
        kind: kinds[kind],
        mode,
        bytes: size,
        target: kind === 'symlink' ? textOf(target) : '',
      },
      { uid: entry.uid, gid: entry.gid, seconds: secondsOf(entry) },
    );
    if (kind !== 'file') continue;
    yield* source.blocksOf(entry);
    yield Buffer.alloc(paddedBytes(size) - size);
  }
  yield Buffer.alloc(2 * blockBytes);
}

/** A name that is not UTF-8 is written as it is listed. */
function textOf(name: string): string {
  const bytes = Buffer.from(name, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : encodeName(name);
}

const secondsOf = ({ mtimeUs }: Entry): number => Math.max(0, Math.floor(mtimeUs / 1e6));
