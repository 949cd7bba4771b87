// Keeps the mounts of containers within the directories that developers may use (src/model/security/privileges.ts, P2). Any container with a
// writable mount there can plant a symbolic link, so every such mount is verified, also in a service of an administrator.
//
// G1. What is verified is an open file, not a path.
// G2. The engine gets a bind mount of that file in a directory of root, a pin. It would resolve the original path again, at the start
//     and for each `orion cp`, and a running service could swap in a link meanwhile.
// G3. Pins are removed with umount and rmdir, never recursively: they show the data of services.
// G4. The mount of a volume must resolve within that volume. A service could redirect it if it has a `subPath`, in any cluster, or
//     if the volumes are in a directory that developers may mount.
// G5. No other mount that is verified may be in or above the root of a named disk, which has the data of all its volumes.
// G6. The origin of mounted files must have no link, since developers may control its service and write next to it.

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { isWithin } from '../../src/lib/posix-path.ts';
import { mountsSetting, outermostOf } from '../../src/model/security/privileges.ts';
import type { Mount, MountRules } from '../../src/model/services/container-schema.ts';
import { bulkTool, quickTool, run, runSync } from '../../src/platform/process/run.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { KeyedQueue } from '../keyed-queue.ts';
import { callApart } from '../shares/apart.ts';
import { hangs, reach } from '../shares/shares.ts';
import { overlaps, realDataOf, realPathOf } from '../volumes/paths.ts';

/** Linux's O_PATH, which Node lacks: opens any kind of file without side effects. */
const pathOnly = 0o1000_0000;
/** The kernel follows this many links in one path. */
const linksMax = 40;
const mountTool = { ...quickTool, timeoutMs: 10_000 };

/** G3. A pin turns private first, or its unmount would spread to the mounts below its source. */
const releaseScript = `for pin in "$0"/*; do
  mount --no-canonicalize --make-rprivate "$pin" && umount --no-canonicalize --internal-only --lazy "$pin"
  rmdir "$pin" || rm -f "$pin"
done
rmdir "$0"`;

export class MountGuard {
  readonly #directory: string;
  /** By assignment. */
  readonly #turns = new KeyedQueue();

  constructor(agentId: string, directory = '/run/orion-mounts') {
    this.#directory = join(directory, agentId);
  }

  /**
   * The mounts to give to the engine. Throws if one leaves the permitted directories. `engineSocket`: only an engine that runs as root
   * needs pins, and can reach them. `place`: of a kept container that does not run. Its pins are made again, under the same names.
   */
  mountsOf(
    assigned: Assigned,
    engineSocket: string,
    diskRoots: readonly string[] = [],
    place?: string,
  ): Promise<readonly Mount[]> {
    const owner = place ?? assigned.assignmentId;
    const pins = join(this.#directory, owner);
    if (place !== undefined) this.release(place).catch(() => {}); // A pin that is left is covered.
    return this.#turns.take([owner], () =>
      callApart(
        sourcesOf(assigned),
        'verifiedMounts',
        verifiedMounts,
        assigned,
        pins,
        engineSocket,
        diskRoots,
        place !== undefined,
      ),
    );
  }

  /** Removes the pins of a replica that has no container any more. A pin may show a share that hangs, so only a shell accesses it. */
  release(assignmentId: string): Promise<void> {
    const pins = join(this.#directory, assignmentId);
    return this.#turns.take([assignmentId], async () => {
      if (fs.existsSync(pins)) await run(['sh', '-c', releaseScript, pins], bulkTool);
    });
  }
}

export const sourcesOf = ({ workload: { mounts = [] } }: Assigned): string[] =>
  mounts.map(({ source }) => source);

/** The work of {@link MountGuard.mountsOf}. `pins`: the replica's directory for them. */
export function verifiedMounts(
  assigned: Assigned,
  pins: string,
  engineSocket: string,
  diskRoots: readonly string[],
  isKept = false,
): readonly Mount[] {
  const verified = (mount: Mount, position: number): Mount => {
    const verify = verifierOf(mount, assigned, diskRoots);
    if (verify === undefined) return mount;
    const file = fs.openSync(mount.source, pathOnly); // G1
    try {
      const resolved = fs.readlinkSync(`/proc/self/fd/${file}`);
      verify(resolved);
      const needsPin = canPin() && fs.statSync(engineSocket).uid === 0;
      return {
        ...mount,
        source: needsPin ? pinIn(pins, file, mount, isKept ? String(position) : undefined) : resolved,
      };
    } finally {
      fs.closeSync(file);
    }
  };
  return (assigned.workload.mounts ?? []).map(verified);
}

/**
 * G2. Without `name`, a pin is named after its inode, so restarts and hooks share it. Only with a shared propagation do mounts in it
 * reach the node.
 */
function pinIn(directory: string, file: number, { propagation }: Mount, name: string | undefined): string {
  const isShared = propagation === 'shared' || propagation === 'rshared';
  const stats = fs.fstatSync(file, { bigint: true });
  const pin = join(directory, (name ?? inodeOf(stats)) + (isShared ? '-shared' : ''));
  if (isPinned(pin, inodeOf(stats))) return pin;
  fs.mkdirSync(stats.isDirectory() ? pin : directory, { recursive: true, mode: 0o700 });
  if (!stats.isDirectory()) fs.closeSync(fs.openSync(pin, 'a', 0o600));
  const bind = [
    'mount',
    '--no-canonicalize',
    '--rbind',
    isShared ? '--make-rshared' : '--make-rslave',
    '/proc/self/fd/3',
    pin,
  ];
  runSync(bind, { ...mountTool, descriptors: [file] });
  return pin;
}

/** Why {@link MountGuard.mountsOf} would refuse the replica now. Lets a rollout fail before the old replica stops. */
export function mountProblem(assigned: Assigned, diskRoots: readonly string[] = []): string | undefined {
  try {
    for (const mount of assigned.workload.mounts ?? [])
      verifierOf(mount, assigned, diskRoots)?.(fs.realpathSync(mount.source));
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** G5, before missing sources are created. */
export function diskProblem(
  { workload: { mounts = [], volumes = [] }, mountRules }: Assigned,
  diskRoots: readonly string[],
): string | undefined {
  if (diskRoots.length === 0 || mountRules === undefined) return undefined;
  return mounts
    .filter(
      ({ source, target }) =>
        isWithin(source, mountRules.directories) && volumes.every((one) => one.target !== target),
    )
    .map(({ source }) => overlapOf(source, realPathOf(source), diskRoots))
    .find((problem) => problem !== undefined);
}

/** Why the mount is refused, if it overlaps the root of a named disk (G5). */
function overlapOf(source: string, resolved: string, diskRoots: readonly string[]): string | undefined {
  const root = diskRoots.find((one) => overlaps(one, resolved));
  return (
    root &&
    `the mount ${source} overlaps ${root}, which has the volumes of a named disk: mount a directory next to it`
  );
}

/** A function that throws unless `mount` may resolve to its argument. Undefined if only an administrator decides where it leads. */
function verifierOf(
  { source, target }: Mount,
  { workload, mountRules, site }: Assigned,
  diskRoots: readonly string[],
): ((resolved: string) => void) | undefined {
  if (site?.origins?.some((one) => one.target === target && one.path === source) === true) {
    return (resolved) => {
      if (resolved !== source) throw new Error(`${source} leads through a symbolic link`); // G6
    };
  }
  const mount = workload.volumes?.find((one) => one.target === target);
  if (mount !== undefined) {
    const data = realDataOf(source, mount);
    if (mount.subPath === undefined && !isWithin(data, mountRules?.directories ?? [])) return undefined;
    return (resolved) => {
      if (!isWithin(resolved, [data]))
        throw new Error(`${source} leads through a symbolic link out of the volume ${mount.volume}`); // G4
    };
  }
  if (mountRules === undefined || !isWithin(source, mountRules.directories)) return undefined;
  return (resolved) => {
    const problem = overlapOf(source, resolved, diskRoots);
    if (problem !== undefined) throw new Error(problem);
    const { open } = mountRules;
    if (open !== undefined && isWithin(source, open.directories)) assertPermitted(source, resolved, open);
    assertPermitted(source, resolved, mountRules);
  };
}

function assertPermitted(source: string, resolved: string, { directories, inherited }: MountRules): void {
  const outermost = outermostOf(directories);
  if (isWithin(resolved, outermost.map(reach))) return; // Any of the others may be a share.
  const roots = outermost
    .filter((one) => !hangs(one) && fs.existsSync(one))
    .map((one) => fs.realpathSync(one));
  if (isWithin(resolved, roots)) return;
  if (inherited?.sources.includes(source) && followOldLinks(source, Date.parse(inherited.at)) === resolved)
    return;
  throw new Error(
    `the mount ${source} leads through a symbolic link to ${resolved}, outside ${outermost.join(', ')}: an administrator can mount that path itself, or add it to the setting ${mountsSetting} and restart the service`,
  );
}

/** Resolves `path` through links from before `beforeMs` alone. A process cannot set the ctime, and moving a link updates it. */
function followOldLinks(path: string, beforeMs: number): string | undefined {
  const parts = path.split('/');
  let resolved = '/';
  for (let links = 0; links <= linksMax;) {
    const part = parts.shift();
    if (part === undefined) return resolved;
    const next = resolve(resolved, part);
    const stats = fs.lstatSync(next);
    if (!stats.isSymbolicLink()) {
      resolved = next;
      continue;
    }
    const target = fs.readlinkSync(next);
    const again = fs.lstatSync(next); // It may have been swapped while it was read.
    if (Math.max(stats.ctimeMs, again.ctimeMs) >= beforeMs || again.ino !== stats.ino) return undefined;
    if (target.startsWith('/')) resolved = '/';
    parts.unshift(...target.split('/'));
    links += 1;
  }
  return undefined;
}

/** In a mount namespace of the agent's own, the engine would see an empty directory instead of a pin. */
function canPin(): boolean {
  if (process.getuid?.() !== 0) return false;
  try {
    return fs.readlinkSync('/proc/self/ns/mnt') === fs.readlinkSync('/proc/1/ns/mnt');
  } catch {
    return true; // A sandbox hides process 1, and the engine is in it too.
  }
}

const inodeOf = ({ dev, ino }: fs.BigIntStats): string => `${dev}-${ino}`;

function isPinned(pin: string, inode: string): boolean {
  const stats = fs.statSync(pin, { bigint: true, throwIfNoEntry: false });
  return stats !== undefined && inodeOf(stats) === inode;
}
