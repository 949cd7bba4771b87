// Unpacks the mounted files of a container (src/model/services/mounted-files.ts), again for each start.
//
// An entry of another user keeps its mode and numeric owner. A private one of the applying user goes to the container's user; if that
// is root, it keeps its ids on Linux, which images with PUID expect. Entries of a commit belong to root, with the mode 644 or 755.
// Setuid and setgid bits are removed, and an excluded path becomes an empty directory or file.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { fileKeySecret } from '../../../src/model/security/own-secrets.ts';
import type { MountedArchive } from '../../../src/model/services/mounted-files-schema.ts';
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
import type { RuntimeOptions } from '../runtime.ts';
import type { Mounted } from './body-part.ts';

type Node = Pick<RuntimeOptions, 'directory' | 'runFileOf' | 'archives'>;

interface Container extends UnpackingPlace {
  /** Its other mounts. */
  readonly others: readonly InnerMount[];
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
      await unpackMounted(await openArchive(assigned, node, files), name, { ...container, findUser });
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
