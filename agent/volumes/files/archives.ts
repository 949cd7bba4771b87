// `orion cp` for a service that does not run: tar files from and to its volume. Both pass through a scratch directory that only the agent
// can enter, so the code for tar files never sees a name that another service of the volume can swap.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import { limits } from '../../../src/lib/limits.ts';
import { packDirectory, unpackArchive } from '../../../src/platform/tar/tar.ts';
import { applyPass, withSpaceCheck } from '../copier/applier.ts';
import { type Entry, parentOf, pathFrom } from '../copier/entry.ts';
import { copierLimits } from '../copier/limits.ts';
import { Tree } from '../copier/tree.ts';
import { Work } from '../copier/work.ts';
import { changesOf } from './parcel.ts';
import { type Destination, PathRestore } from './restore.ts';
import { TreeSource } from './sources.ts';

export interface ArchiveJob {
  readonly action: 'pack' | 'unpack';
  /** In the volume, and as the service sees it. Their last names differ if it is the target of the mount. */
  readonly path: string;
  readonly shownPath: string;
  readonly to: Destination;
}

const bounds = { bytesMax: limits.copyBytesMax, entriesMax: limits.copyEntriesMax };

const notFound = (path: string): OrionError =>
  new OrionError('NOT_FOUND', `${path} does not exist in the volume, or leads through a link.`);

export async function* pack(
  { path, shownPath, to }: ArchiveJob,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const work = new Work(to.scratch, { signal }, copierLimits.ownerReserveBytes);
  const source = new TreeSource(new Tree(to.data), work);
  if ((await source.find(pathFrom(path))) === undefined) throw notFound(shownPath);
  const stage = join(to.scratch, 'stage');
  fs.mkdirSync(stage, 0o700);
  await applyPass(stage, work, async (apply) => {
    for await (const change of changesOf(source, source.subtreeWithParents(pathFrom(path))))
      await withSpaceCheck(apply, work)(change);
  });
  const staged = join(stage, path);
  const only = { name: basename(staged), as: basename(shownPath) };
  yield* (await packDirectory(dirname(staged), { only, isCopy: true, entriesMax: bounds.entriesMax })).read();
}

/** Its only output says whether `path` is a directory, before it reads the tar file (T4 of src/protocol/agent/tunnel.ts). */
export async function* unpack(
  { path, shownPath, to }: ArchiveJob,
  input: AsyncIterable<Buffer>,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const tree = new Tree(to.data);
  const isInto = tree.entryAt(pathFrom(path))?.kind === 'directory';
  const directory = isInto ? path : dirname(path);
  if (tree.entryAt(pathFrom(directory))?.kind !== 'directory') throw notFound(dirname(shownPath));
  yield isInto ? 'folder' : 'file';

  const stage = join(to.scratch, 'stage');
  fs.mkdirSync(join(stage, directory), { recursive: true, mode: 0o700 });
  await unpackArchive(input, join(stage, directory), { ...bounds, as: isInto ? undefined : basename(path) });
  // A restore refuses a path below which a program has a file open.
  const [first = '', ...others] = fs.readdirSync(join(stage, directory));
  const top = pathFrom(others.length === 0 ? join(directory, first) : directory);
  const source = new TreeSource(new Tree(stage), new Work(to.scratch, { signal }));
  const entries = withOwnersOf(tree, source.subtreeWithParents(top));
  await new PathRestore(tree, to, signal).run(top, changesOf(source, entries));
}

/** A file keeps its owner, and a new one gets that of its directory. The service could not use one of root. */
async function* withOwnersOf(tree: Tree, entries: AsyncIterable<Entry>): AsyncGenerator<Entry> {
  const nearest = (path: string): Entry | undefined =>
    tree.entryAt(path) ?? (path === '' ? undefined : nearest(parentOf(path)));
  for await (const entry of entries) {
    const { uid, gid } = nearest(entry.path) ?? entry;
    yield { ...entry, uid, gid };
  }
}
