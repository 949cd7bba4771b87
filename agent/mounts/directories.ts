// The sources of a replica's mounts: created at its first start, required at every later one. A directory that has vanished, such as on a
// disk that is not mounted, must not be replaced by an empty one.
//
// A root agent creates nothing behind a symbolic link, except one directly in `/`. An agent that is not root creates the directory for
// its own user.

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { isErrno, messageOf } from '../../src/lib/errors.ts';
import { isCreatable } from '../../src/model/services/node-mounts.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { locate, networkTimeoutMs } from '../paths/locate.ts';
import { hasProc } from '../runtimes/process/process-table.ts';
import { callApart } from '../shares/apart.ts';
import { isOnShare } from '../shares/shares.ts';
import { commandAs, type SystemUser } from '../users/users.ts';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface MountOptions {
  /** This assignment has started before. */
  readonly hasStarted: boolean;
  readonly create: (path: string) => Promise<void>;
}

/** Creates the missing sources that are new. Returns why the replica cannot start. */
export async function prepareMounts(
  assigned: Assigned,
  { hasStarted, create }: MountOptions,
): Promise<string | undefined> {
  const { workload, knownData } = assigned;
  const { mounts = [] } = workload;
  const areMissing = await Promise.all(mounts.map(({ source }) => isMissing(source)));
  const missing = mounts.filter((_, at) => areMissing[at]);
  for (const mount of missing) {
    const { source } = mount;
    const problem = `the mount source ${source} does not exist on this node`;
    if (!isCreatable(mount)) return problem;
    if (hasStarted || knownData?.mounts.some((known) => resolve(known) === resolve(source)) === true) {
      return `${problem} any more: mount its disk or restore it, or create the directory to start without its data`;
    }
    if (workload.level === undefined) return problem;
  }
  for (const { source } of missing) {
    try {
      await create(resolve(source));
    } catch (error) {
      return `the mount source ${source} cannot be created: ${messageOf(error)}`;
    }
  }
  return undefined;
}

const isMissing = async (path: string): Promise<boolean> =>
  isOnShare(path)
    ? (await locate(path, { timeoutMs: networkTimeoutMs })).kind === 'missing'
    : !fs.existsSync(path);

/** Why the replica cannot start, if a file system hangs or a `remote` source is local. Call it before checks that could block. */
export async function findUnreachable({
  workload: { runtime, path, mounts = [] },
}: Assigned): Promise<string | undefined> {
  if (runtime !== 'container' && isOnShare(path)) {
    const { kind } = await locate(path, { timeoutMs: networkTimeoutMs });
    if (kind === 'unresponsive') return `the file system of the working directory ${path} does not respond`;
  }
  for (const { source, remote } of mounts) {
    const location = await locate(source, { timeoutMs: networkTimeoutMs });
    if (location.kind === 'unresponsive')
      return `the file system of the mount source ${source} does not respond`;
    if (remote === true && location.kind === 'found' && !location.isOnNetwork)
      return `the mount source ${source} is not on a network file system on this node: mount its share`;
  }
  return undefined;
}

/** For a program that runs as `user`. Root helps only in directories for data: elsewhere a new directory may give control of the machine. */
export async function createDirectoryAs(user: SystemUser | undefined, path: string): Promise<void> {
  if (user === undefined || /^\/(srv|mnt|media)\//.test(path)) return createDirectory(path, user);
  const { error } = await tryRun(commandAs(user, ['mkdir', '-p', '--', path]), quickTool);
  if (error !== undefined) throw new Error(`as the user ${user.name}, ${error.reason}`);
}

/** Only root can give it to an `owner`. It never blocks the agent, which may have to thaw the device (D1 of volumes/devices/device.ts). */
export const createDirectory = (path: string, owner: Owner | undefined): Promise<void> =>
  callApart([path], 'createDirectoryHere', createDirectoryHere, path, owner);

/** Like {@link createDirectory}, but always in this process. */
export async function createDirectoryHere(path: string, owner: Owner | undefined): Promise<void> {
  if (process.getuid?.() === 0 && hasProc) await createAsRoot(path, owner);
  else await fs.promises.mkdir(path, { recursive: true });
}

/**
 * Opens each component relative to the last, so that none can be swapped for a link meanwhile. Only links directly in / are followed:
 * any other directory may be the mount of a container that runs as root, so a link's owner proves nothing.
 */
async function createAsRoot(path: string, owner: Owner | undefined): Promise<void> {
  const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = fs.constants;
  let directory = await fs.promises.open('/', O_RDONLY | O_DIRECTORY);
  let walked = '/';
  let isNew = false;
  try {
    for (const name of path.split('/').slice(1)) {
      const entry = `/proc/self/fd/${directory.fd}/${name}`;
      const mayBeLink = walked === '/';
      walked = join(walked, name);
      isNew = await fs.promises.mkdir(entry, 0o755).then(
        () => true,
        (error: unknown) => (isErrno(error, 'EEXIST') ? false : Promise.reject(error)),
      );
      if (!mayBeLink && (await fs.promises.lstat(entry)).isSymbolicLink())
        throw new Error(`${walked} is a symbolic link: use the real path, or create the directory yourself`);
      if (isNew) await directory.sync();
      const parent = directory;
      directory = await fs.promises.open(entry, O_RDONLY | O_DIRECTORY | (mayBeLink ? 0 : O_NOFOLLOW));
      await parent.close();
    }
    if (isNew && owner !== undefined) await directory.chown(owner.uid, owner.gid);
  } catch (error) {
    if (isErrno(error, 'ENOTDIR')) throw new Error(`${walked} is not a directory`, { cause: error });
    throw new Error(messageOf(error).replace(/'\/proc\/self\/fd\/.*/, walked), { cause: error });
  } finally {
    await directory.close();
  }
}
