// Writes one file of a user into a volume. It takes the way of a restore (restore.ts), so it appears only when it is
// complete, and the file that it replaces stays in the history.

import { OrionError } from '../../../src/lib/errors.ts';
import { createSha256 } from '../../../src/lib/hash.ts';
import type { PathRestored, Upload } from '../../../src/model/volumes/files-schema.ts';
import { ByteReader } from '../../../src/platform/tar/byte-reader.ts';
import type { Change } from '../copier/changes.ts';
import { blankEntry, type Entry, parentOf, quotePath, separator } from '../copier/entry.ts';
import { copierLimits } from '../copier/limits.ts';
import { Tree } from '../copier/tree.ts';
import { Work } from '../copier/work.ts';
import { temporaryName } from './install.ts';
import { type Destination, PathRestore } from './restore.ts';
import { TreeSource } from './sources.ts';

const { blockBytes } = copierLimits;

export interface UploadJob extends Upload {
  readonly action: 'upload';
  readonly path: string;
  readonly to: Destination;
}

/** Throws PRECONDITION_FAILED unless the volume has what `replaces` says, both before and after the transfer. */
export async function upload(
  path: string,
  { bytes, replaces, to }: UploadJob,
  input: AsyncIterable<Buffer>,
  signal: AbortSignal,
): Promise<PathRestored> {
  const tree = new Tree(to.data);
  const live = new TreeSource(tree, new Work(to.scratch, { signal }));
  const directory = tree.entryAt(parentOf(path));
  if (directory?.kind !== 'directory')
    throw new OrionError('NOT_FOUND', `The volume has no directory ${quotePath(parentOf(path))}.`);
  if (path.endsWith(separator + temporaryName))
    throw new OrionError('INVALID', `The name ${temporaryName} is reserved: choose another one.`);
  // A service can use a file with the owner and the permissions of its directory.
  const fresh = { ...blankEntry, path, uid: directory.uid, gid: directory.gid, mode: directory.mode & 0o666 };

  async function* changes(): AsyncGenerator<Change> {
    await assertReplaces(live, path, replaces);
    let former = fresh;
    for await (const entry of live.subtreeWithParents(path)) {
      if (entry.path === path) former = entry;
      else yield { kind: 'put', entry, isNew: true };
    }
    const entry = { ...withoutPrivileges(former), size: bytes, mtimeUs: Date.now() * 1_000 };
    yield { kind: 'put', entry, isNew: true };
    const reader = new ByteReader(input, bytes);
    for (let at = 0; at < bytes; at += blockBytes)
      yield {
        kind: 'block',
        block: at / blockBytes,
        data: await reader.take(Math.min(blockBytes, bytes - at)),
      };
    await assertReplaces(live, path, replaces);
  }
  return new PathRestore(tree, { ...to, overwritesMounted: true }, signal).run(path, changes());
}

async function assertReplaces(live: TreeSource, path: string, replaces: Upload['replaces']): Promise<void> {
  const former = await live.find(path);
  if (former !== undefined && former.kind !== 'file')
    throw new OrionError('INVALID', `${quotePath(path)} exists, and is not a regular file.`);
  if (replaces === 'any' || replaces === (former && sha256Of(live, former))) return;
  const state = replaces === undefined ? 'exists already' : `was ${former ? 'changed' : 'deleted'} meanwhile`;
  throw new OrionError('PRECONDITION_FAILED', `${quotePath(path)} ${state}, so nothing was written.`);
}

function sha256Of(live: TreeSource, file: Entry): string {
  const hash = createSha256();
  for (const data of live.blocksOf(file)) hash.update(data);
  return hash.digest('hex');
}

/** As after a write by any user, new content gets neither setuid bits nor capabilities. */
const withoutPrivileges = (entry: Entry): Entry => ({
  ...entry,
  mode: entry.mode & 0o777,
  attributes: entry.attributes
    .split('\n')
    .filter((line) => !line.startsWith('security.capability='))
    .join('\n'),
});
