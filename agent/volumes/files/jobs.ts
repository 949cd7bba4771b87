// The work of the helper process (main.ts). src/protocol/agent/volume-files.ts describes the output of each
// action.

import { join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import { decodeName, encodeName, namesInPath } from '../../../src/model/volumes/file-names.ts';
import type { VolumeFiles } from '../../../src/model/volumes/files-schema.ts';
import { separator } from '../copier/entry.ts';
import { recordedIndexIn } from '../copier/ledger.ts';
import { readSeal } from '../copier/seals.ts';
import { thinReaderOptions } from '../copier/thin-data.ts';
import { Tree } from '../copier/tree.ts';
import { Work } from '../copier/work.ts';
import { dataName } from '../paths.ts';
import { type ArchiveJob, pack, unpack } from './archives.ts';
import { assertNoJournal } from './databases.ts';
import { tarOf } from './directory-tar.ts';
import { modifiedTimeText, noSuchPath, notDirectory, notFile, pageFilesMax } from './listing.ts';
import { packParcel, unpackParcel } from './parcel.ts';
import { type Destination, PathRestore } from './restore.ts';
import { IndexSource, type Source, TreeSource } from './sources.ts';
import { upload, type UploadJob } from './upload.ts';

type Location =
  /** `seal`: the directory that may have its checksums. */
  | { readonly data: string; readonly seal?: string }
  /** The directory of thin kept data, and those of its possible bases. */
  | Readonly<Record<'thin' | 'copy' | 'live' | 'sending', string>>;

export interface ReadJob {
  readonly action: 'list' | 'download' | 'tar' | 'send';
  readonly path: string;
  readonly after?: string | undefined;
  readonly from: Location;
  /** A `tar` throws BUSY, before any output, if a program has one of its files open for writing. */
  readonly onlyIfClosed?: true;
}

export type FileJob =
  | ReadJob
  | ArchiveJob
  | UploadJob
  | { readonly action: 'restore'; readonly path: string; readonly to: Destination };

const types = { file: 'file', link: 'file', directory: 'directory', symlink: 'link', fifo: 'other' } as const;

/** Each part of the output is valid until the next. */
export async function* outputOf(
  job: FileJob,
  input: AsyncIterable<Buffer>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array | string> {
  if ('shownPath' in job) {
    yield* job.action === 'pack' ? pack(job, signal) : unpack(job, input, signal);
    return;
  }
  const path = ['', ...namesInPath(job.path)].join(separator);
  if (job.action === 'restore') {
    const restore = new PathRestore(new Tree(job.to.data), job.to, signal);
    yield JSON.stringify(await restore.run(path, unpackParcel(input)));
    return;
  }
  if (job.action === 'upload') {
    yield JSON.stringify(await upload(path, job, input, signal));
    return;
  }
  const source = sourceOf(job, new Work('/', { signal }));
  const entry = await source.find(path);
  if (entry === undefined) throw noSuchPath(job.path);
  if (job.action === 'list') {
    if (entry.kind !== 'directory') throw notDirectory(job.path);
    yield JSON.stringify(await list(source, path, job));
  } else if (job.action === 'tar') {
    if (entry.kind !== 'directory') throw notDirectory(job.path);
    if (job.onlyIfClosed && source instanceof TreeSource && source.findOpenFile(path) !== undefined)
      throw new OrionError('BUSY', `A program writes to a file in "${job.path}".`);
    yield* tarOf(source, path);
  } else if (job.action === 'download') {
    if (entry.kind !== 'file') throw notFile(job.path);
    yield `${entry.size}\n`;
    yield* source.blocksOf(entry);
  } else {
    if (entry.kind === 'fifo')
      throw new OrionError(
        'INVALID',
        `"${job.path}" is a FIFO, a socket or a device, and has no data to restore.`,
      );
    if (entry.kind === 'file') await assertNoJournal(source, path);
    yield* packParcel(source, path);
  }
}

function sourceOf({ action, from }: ReadJob, work: Work): Source {
  if ('thin' in from) {
    const bases = [
      { data: join(from.copy, dataName), index: join(from.copy, 'index') },
      { data: from.live, index: recordedIndexIn(from.sending)?.file },
    ];
    return new IndexSource(thinReaderOptions(from.thin, bases, work));
  }
  const { data, seal } = from;
  const generation = seal === undefined || action === 'list' ? undefined : readSeal(seal);
  // With the start of a scan, services have written since the index was made.
  if (generation === undefined || generation.scanStart !== undefined)
    return new TreeSource(new Tree(data), work);
  return new IndexSource({
    generation,
    savedBlockDirectories: [],
    bases: [{ data, index: undefined }],
    work,
  });
}

async function list(source: Source, directory: string, { path, after = '' }: ReadJob): Promise<VolumeFiles> {
  const files: VolumeFiles['files'] = [];
  for await (const entry of source.childrenOf(directory, directory + separator + decodeName(after))) {
    if (files.length === pageFilesMax) return { path, files, next: files.at(-1)?.name };
    files.push({
      name: encodeName(entry.path.slice(directory.length + 1)),
      type: types[entry.kind],
      sizeBytes: entry.size,
      modified: modifiedTimeText(entry.mtimeUs / 1_000),
    });
  }
  return { path, files };
}
