// Fills a new volume from the image of its container, as Docker does. volumes.ts calls `seed` when it creates
// the directory, and `seedLate` before each start, in case the volume is still empty.
//
// No call on the files of an existing volume blocks the agent, which may have to thaw its device (D1 of
// devices/device.ts).
//
// S1. A container's volume starts with the files, modes and owner that its image has at the target. The
//     engine copies them into a directory that no service can reach, so the agent never unpacks an image
//     itself.
// S2. Device files are dropped: they would give processes the disks of the node.
// S3. Services that share a volume start in any order. So while it is empty, the image of each gets one
//     chance to fill it, as with Docker. The copy is complete and durable before its first file moves in, and
//     the next start finishes an interrupted move.
// S4. No file can be renamed into a btrfs subvolume or onto a device, so these get clones.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import type { VolumeMount } from '../../src/model/services/volume-schema.ts';
import { fsyncDirectory } from '../../src/platform/fs/durable-file.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import type { VolumeMarker } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { rename, syncDirectory, syncFileSystem } from '../file-systems/operations.ts';
import type { Runtime } from '../runtimes/runtime.ts';
import { isOnShare } from '../shares/shares.ts';
import type { SystemUser } from '../users/users.ts';
import { clone, pathIn } from './cloning.ts';
import { createDataDirectory, isOnBtrfs, isSubvolume } from './copier/subvolumes.ts';
import { removeDeviceFiles } from './device-files.ts';
import { isDirectory, isEmpty, type VolumeDirectories } from './directories.ts';
import { dataName } from './paths.ts';

const isRoot = (): boolean => process.getuid?.() === 0;

/** A replica and its mount of the volume. */
export interface Seeder {
  readonly assigned: Assigned;
  readonly mount: VolumeMount;
  readonly runtime: Runtime;
  /** The user of processes, if it is not the agent's. */
  readonly user: SystemUser | undefined;
}

/** Creates `data` in the empty `directory`. Returns what the marker must record. */
export async function seed(directory: string, seeder: Seeder): Promise<Pick<VolumeMarker, 'emptyFor'>> {
  const { assigned, runtime, user } = seeder;
  const data = join(directory, dataName);
  if (runtime.copyFromImage === undefined) {
    await createDataDirectory(data);
    if (user !== undefined) fs.chownSync(data, user.uid, user.gid);
    return {};
  }
  await runtime.createMountSource(assigned, data);
  if (isOnBtrfs(data)) await recreateAsSubvolume(data);
  await copyImage(seeder, directory);
  return isRoot() && isEmpty(data) ? { emptyFor: [assigned.service] } : {};
}

/** Replaces an empty directory with a subvolume, and keeps its owner and mode. */
async function recreateAsSubvolume(directory: string): Promise<void> {
  const { uid, gid, mode } = fs.lstatSync(directory);
  fs.rmdirSync(directory);
  await createDataDirectory(directory);
  fs.chownSync(directory, uid, gid);
  fs.chmodSync(directory, mode);
}

/**
 * Fills `data` in `staged` from the image, without device files (S1, S2). Returns false if the image has
 * nothing for it.
 */
export async function copyImage({ assigned, mount, runtime }: Seeder, staged: string): Promise<boolean> {
  const directory = join(staged, dataName);
  if (mount.target === undefined || mount.subPath !== undefined) return false;
  if (runtime.mountsAsRoot?.() !== true) fs.chmodSync(staged, 0o711);
  if ((await runtime.copyFromImage?.(assigned, { path: mount.target, directory })) !== true) return false;
  await removeDeviceFiles(directory);
  await syncFileSystem(staged);
  return true;
}

/**
 * Lets this replica's image fill a volume that is still empty (S3). Returns the marker as it must be
 * afterwards.
 */
export async function seedLate(
  directories: VolumeDirectories,
  marker: VolumeMarker,
  seeder: Seeder,
): Promise<VolumeMarker> {
  const { emptyFor, ...filled } = marker;
  if (emptyFor === undefined) return marker;
  const { assigned, mount, runtime } = seeder;
  const data = directories.dataOf(mount.volume);
  const incoming = join(dirname(data), 'incoming');
  if (!isDirectory(incoming)) {
    if (await hasEntries(data)) return filled;
    const mayFill =
      runtime.copyFromImage !== undefined && mount.subPath === undefined && mount.readOnly !== true;
    if (!mayFill || emptyFor.includes(assigned.service)) return marker;
    await directories.stage(mount.volume, async (staged) => {
      await runtime.createMountSource(assigned, join(staged, dataName));
      if (!(await copyImage(seeder, staged))) return;
      rename(join(staged, dataName), incoming);
      syncDirectory(dirname(incoming));
    });
  }
  if (isDirectory(incoming)) {
    if (directories.isOnDevice(mount.volume) || isSubvolume(data)) await cloneInto(data, incoming);
    else await moveInto(data, incoming);
    if (isOnShare(data)) syncDirectory(data);
    else await fsyncDirectory(data);
    await removeTree(incoming);
  }
  return (await hasEntries(data)) ? filled : { ...marker, emptyFor: [...emptyFor, assigned.service] };
}

async function hasEntries(path: string): Promise<boolean> {
  if (isOnShare(path)) return !isEmpty(path);
  const directory = await fs.promises.opendir(path);
  try {
    return (await directory.read()) !== null;
  } finally {
    await directory.close();
  }
}

/**
 * Moves the entries one by one, because other containers may have mounted `data` itself. A rename follows no
 * link.
 */
async function moveInto(data: string, incoming: string): Promise<void> {
  const { uid, gid, mode } = await fs.promises.stat(incoming);
  await fs.promises.chown(data, uid, gid);
  await fs.promises.chmod(data, mode);
  for (const name of await fs.promises.readdir(incoming, 'buffer')) {
    await fs.promises.lstat(pathIn(data, name)).catch((error: unknown) => {
      if (!isErrno(error, 'ENOENT')) throw error;
      return fs.promises.rename(pathIn(incoming, name), pathIn(data, name));
    });
  }
}

/** Like {@link moveInto}, for a subvolume or a device, into which nothing can be renamed (S4). */
async function cloneInto(data: string, incoming: string): Promise<void> {
  const inner = join(data, '.orion-incoming');
  await removeTree(inner);
  await clone(incoming, inner, async (directory) => {
    await syncFileSystem(data);
    await moveInto(data, directory);
  });
  await removeTree(inner);
}
