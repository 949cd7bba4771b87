// Unpacks the mounted files of a container (src/model/services/mounted-files.ts), again for each start.
//
// An entry of another user keeps its mode and numeric owner. A private one of the applying user goes to the container's user; if that
// is root, it keeps its ids on Linux, which images with PUID expect. Entries of a commit belong to root, with the mode 644 or 755.
// Setuid and setgid bits are removed, and an excluded path becomes an empty directory or file.
// On the node from which the files were sent, the container mounts their path instead, unless only the copy would work.

import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { fileKeySecret } from '../../../src/model/security/own-secrets.ts';
import type { Mount } from '../../../src/model/services/container-schema.ts';
import type { FileOrigin, MountedArchive } from '../../../src/model/services/mounted-files-schema.ts';
import { CredentialFile } from '../../../src/platform/pki/credentials.ts';
import { decryptArchive } from '../../../src/platform/pki/file-keys.ts';
import { openSecret } from '../../../src/platform/pki/secrets.ts';
import {
  createMountPoint,
  type InnerMount,
  unpackMounted,
  type UnpackingPlace,
} from '../../../src/platform/tar/mounted-archive.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { Owner } from '../../mounts/directories.ts';
import { archiveDirectoryOf, readArchive } from '../../mounts/file-archives.ts';
import { hangs } from '../../shares/shares.ts';
import { type PathRecord, readRecords } from '../../volumes/host-paths/record.ts';
import { overlaps } from '../../volumes/paths.ts';
import type { RuntimeOptions } from '../runtime.ts';
import type { Mounted } from './body-part.ts';
import { isSelinuxOn } from './container-body.ts';

type Node = Pick<RuntimeOptions, 'nodeId' | 'directory' | 'runFileOf' | 'archives'>;

interface Container extends UnpackingPlace {
  /** Its other mounts. */
  readonly others: readonly InnerMount[];
}

export interface PreparedFiles {
  readonly copies: readonly Mounted[];
  /** Paths of the node. */
  readonly origins: readonly Mount[];
}

/** Throws an error that names the target. */
export async function unpackMountedFiles(
  assigned: Assigned,
  node: Node,
  container: Container,
): Promise<PreparedFiles> {
  const mounts = (assigned.workload.mountedFiles ?? []).map(({ files, target }) => ({
    files,
    name: hash128(target),
    source: join(container.directory, hash128(target)),
    target,
  }));
  const others = [...container.others, ...mounts];
  const origins: Mount[] = [];
  let user: Promise<Owner | undefined> | undefined;
  fs.mkdirSync(container.directory, { recursive: true, mode: 0o700 });
  for (const { files, name, target } of mounts) {
    let reader: Owner | undefined; // Of the private entries.
    const findUser = async (): Promise<Owner | undefined> => (reader = await (user ??= container.findUser()));
    try {
      await unpackMounted(await openArchive(assigned, node, files), name, { ...container, findUser });
      const origin = assigned.site?.origins?.find((one) => one.node === node.nodeId && one.target === target);
      if (
        origin !== undefined &&
        isInPlace(origin.path) &&
        conversionsAt(origin.path, node).length === 0 &&
        isUsable(origin, reader, { ...container, others })
      ) {
        const { path: source, relabel } = origin;
        origins.push({ source, target, readOnly: true, ...(relabel && { relabel }) });
      }
    } catch (error) {
      throw failed(target, error);
    }
  }
  for (const outer of mounts) {
    try {
      for (const inner of others) createMountPoint(outer, inner);
    } catch (error) {
      throw failed(outer.target, error);
    }
  }
  const copies = mounts
    .filter(({ target }) => origins.every((one) => one.target !== target))
    .map(({ source, target }) => ({ source, target, readOnly: true, isOwn: true }));
  return { copies, origins };
}

/** False once the path is gone, or leads through a link (G6 of mounts/guard.ts). */
export const isInPlace = (path: string): boolean =>
  !hangs(path) && fs.existsSync(path) && fs.realpathSync(path) === path;

/** The converted paths above or within `path`. With any, a container gets the copy, because its mount would keep their volumes in use. */
export const conversionsAt = (path: string, { directory }: Pick<Node, 'directory'>): readonly PathRecord[] =>
  readRecords(directory).filter((one) => one.phase !== 'returned' && overlaps(one.path, path));

/** Whether the engine can mount the path with the mounts within it, and `reader` can read it. Elsewhere than on Linux, it runs in a VM. */
function isUsable(
  { path, target, relabel }: FileOrigin & { readonly target: string },
  reader: Owner | undefined,
  { engineUser, others }: Container,
): boolean {
  if (process.platform !== 'linux' || (isSelinuxOn() && relabel === undefined)) return false;
  const { uid } = fs.statSync(path);
  const readers = engineUser.uid === 0 ? [0, uid] : engineUser.uid === uid ? [0] : [];
  const inner = others.filter((one) => isWithin(one.target, [target]));
  return (
    readers.includes(reader?.uid ?? 0) &&
    inner.every((one) => fs.existsSync(join(path, posix.relative(target, one.target))))
  );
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
