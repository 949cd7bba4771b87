// Unpacks the mounted files of a container (src/model/services/mounted-files.ts), again for each start.
//
// U1. They are unpacked into the container's private directory. All links in it lead to places within it (src/platform/tar/link-target.ts).
// U2. Entries get their modes and numeric owners. One with `ownerMark` goes to the container's user, unless that is root.
// U3. An agent that is not root cannot set owners, and a rootless engine maps them. There, an entry that is not root's becomes readable
//     for every user of the container.
// U4. An engine cannot create a mount point within a read-only mount, so the agent does.

import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { fileKeySecret } from '../../../src/model/security/own-secrets.ts';
import type { MountedArchive } from '../../../src/model/services/mounted-files-schema.ts';
import { mountedFileLimits, ownerMark } from '../../../src/model/services/mounted-files.ts';
import { CredentialFile } from '../../../src/platform/pki/credentials.ts';
import { decryptArchive } from '../../../src/platform/pki/file-keys.ts';
import { openSecret } from '../../../src/platform/pki/secrets.ts';
import { EntryFilter } from '../../../src/platform/tar/entry-filter.ts';
import type { ReadEntry } from '../../../src/platform/tar/next-entry.ts';
import { unpackArchive } from '../../../src/platform/tar/tar.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { Owner } from '../../mounts/directories.ts';
import { archiveDirectoryOf, readArchive } from '../../mounts/file-archives.ts';
import type { RuntimeOptions } from '../runtime.ts';
import type { Mounted } from './body-part.ts';

type Node = Pick<RuntimeOptions, 'directory' | 'runFileOf' | 'archives'>;

interface Container {
  /** U1. It need not exist. */
  readonly directory: string;
  /** The owner of the engine's socket. */
  readonly engineUser: Owner;
  /** Resolves with undefined for root. */
  readonly findUser: () => Promise<Owner | undefined>;
  /** Its other mounts. One without a source is a directory. */
  readonly others: readonly { readonly source?: string; readonly target: string; readonly isTmpfs?: true }[];
}

/** Returns the mounts. Throws an error that names the target. */
export async function unpackMountedFiles(
  assigned: Assigned,
  node: Node,
  container: Container,
): Promise<readonly Mounted[]> {
  const mounts = (assigned.workload.mountedFiles ?? []).map(({ files, target }) => ({
    files,
    name: hash128(target),
    source: join(container.directory, hash128(target)),
    target,
  }));
  let user: Promise<Owner | undefined> | undefined;
  const findUser = (): Promise<Owner | undefined> => (user ??= container.findUser());
  fs.mkdirSync(container.directory, { recursive: true, mode: 0o700 });
  for (const { files, name, target } of mounts) {
    try {
      await unpack(await openArchive(assigned, node, files), name, { ...container, findUser });
    } catch (error) {
      throw failed(target, error);
    }
  }
  for (const outer of mounts) {
    try {
      for (const inner of [...container.others, ...mounts]) createMountPoint(outer, inner);
    } catch (error) {
      throw failed(outer.target, error);
    }
  }
  return mounts.map(({ source, target }) => ({ source, target, readOnly: true, isOwn: true }));
}

const failed = (target: string, error: unknown): Error =>
  new Error(`the files for ${target} cannot be prepared: ${messageOf(error)}`, { cause: error });

/** The plain tar file. */
async function openArchive(
  { assignmentId, secrets }: Assigned,
  { directory, runFileOf, archives }: Node,
  archive: MountedArchive,
): Promise<Buffer> {
  const content = await readArchive(archiveDirectoryOf(runFileOf(assignmentId)), archive, archives);
  if (archive.key === undefined) return content;
  const name = fileKeySecret(archive.key);
  const sealed = secrets?.[name];
  const box = new CredentialFile(directory).current?.box;
  if (sealed === undefined || box === undefined)
    throw new Error('the cluster has not sent their key to this node');
  return decryptArchive(content, openSecret(name, sealed, box).toString());
}

async function unpack(tar: Buffer, name: string, container: Container): Promise<void> {
  const { directory, engineUser, findUser } = container;
  const limits = { bytesMax: tar.length, entriesMax: mountedFileLimits.entriesMax, as: name };
  await unpackArchive(Readable.from([tar]), directory, limits);
  for await (const entry of new EntryFilter(Readable.from([tar]), limits).entries()) {
    const path = join(directory, entry.path);
    if (fs.lstatSync(path).isSymbolicLink()) continue;
    const user = (entry.mode & ownerMark) === 0 ? undefined : await findUser();
    setAccess(path, entry, { user: user?.uid === 0 ? undefined : user, engineUser });
  }
}

function setAccess(
  path: string,
  { kind, mode, stamp }: ReadEntry,
  { user, engineUser }: { readonly user: Owner | undefined; readonly engineUser: Owner },
): void {
  const isRoot = process.getuid?.() === 0;
  if (isRoot && engineUser.uid === 0) {
    fs.chownSync(path, user?.uid ?? stamp.uid, stamp.gid); // U2
    return fs.chmodSync(path, mode & 0o777);
  }
  if (isRoot) fs.chownSync(path, engineUser.uid, engineUser.gid);
  const belongsToRoot = (mode & ownerMark) === 0 ? stamp.uid + stamp.gid === 0 : user === undefined;
  const forOthers = belongsToRoot ? 0 : ((mode >> 6) & 0o5) * 0o11; // U3
  const forRemoval = kind === 'folder' ? 0o700 : 0;
  fs.chmodSync(path, (mode & 0o777) | forOthers | forRemoval);
}

/** U4. Does nothing unless `inner` is below `outer`. */
function createMountPoint(outer: Mounted, inner: Container['others'][number]): void {
  const names = posix.relative(outer.target, posix.resolve('/', inner.target)).split('/');
  if (names[0] === '' || names[0] === '..') return;
  // The file of a secret is written later.
  const isFile =
    inner.source !== undefined &&
    fs.statSync(inner.source, { throwIfNoEntry: false })?.isDirectory() !== true;
  let path = outer.source;
  for (const [at, name] of names.entries()) {
    path = join(path, name);
    const needsFile = isFile && at === names.length - 1;
    const found = fs.statSync(path, { throwIfNoEntry: false });
    if (found !== undefined && !(needsFile && found.isDirectory())) continue;
    if (found !== undefined) fs.rmdirSync(path); // The placeholder of an excluded path that did not exist.
    if (needsFile) fs.writeFileSync(path, '');
    else fs.mkdirSync(path);
    fs.chmodSync(path, needsFile ? 0o644 : 0o755);
  }
  // A tmpfs takes the mode of its mount point.
  if (inner.isTmpfs === true && fs.lstatSync(path).isDirectory()) fs.chmodSync(path, 0o1777);
}
