// Remembers the file systems that make up each mount source, in `mount-points/`. Without its disk or share, a source may still exist,
// but lacks its files. A media server that scans such a library erases its catalogue.
//
// E1. A source depends on the mount that it is at or in, and on those just below it, such as /mnt/films for /mnt.
// E2. Each dependency has a file, which an operator deletes after removing that disk.
// E3. A source that has never had its mount is recognised only by /etc/fstab.

import * as fs from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { hash128 } from '../../src/lib/hash.ts';
import { isWithin } from '../../src/lib/posix-path.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { isCreatable } from '../../src/model/services/node-mounts.ts';
import { isSystemPath } from '../../src/model/services/system-paths.ts';
import { writeDurably } from '../../src/platform/fs/durable-file.ts';
import { type FileSystem, fileSystemOf, readMountTable } from '../../src/platform/fs/mount-table.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';
import { makeDirectory } from '../files.ts';
import { locate, networkTimeoutMs } from '../paths/locate.ts';
import { absentMountPointOf } from './mount-points.ts';

/** E1. Deeper and hidden mounts belong to programs, such as an engine, and come and go. */
const justBelow = /^[^./][^/]*(\/[^./][^/]*)?$/;
const programTypes = /^(overlay|nsfs|squashfs|fuse\.fuse-overlayfs)$/;

interface Source {
  readonly mount: Mount;
  /** Without links. */
  readonly path: string;
  /** False for a path of the system, and for a volume, which has guards of its own. */
  readonly isUserData: boolean;
}

/** Returns why the replica cannot start, or else records its mounts. `directory`: the agent's. Throws if the disk is full. */
export async function findUnmounted(
  directory: string,
  { mounts = [], volumes = [] }: Pick<Workload, 'mounts' | 'volumes'>,
  readTable = readMountTable,
): Promise<string | undefined> {
  for (const mount of mounts) {
    const isUserData =
      !isSystemPath(resolve(mount.source)) && volumes.every(({ target }) => target !== mount.target);
    if (!isUserData && mount.readOnly === true) continue;
    const location = await locate(resolve(mount.source), { timeoutMs: networkTimeoutMs });
    if (location.kind !== 'found') continue; // directories.ts reports that.
    const source = { mount, path: location.path, isUserData };
    const problem = await verify(source, join(directory, 'mount-points'), readTable());
    if (problem !== undefined) return problem;
  }
  return undefined;
}

async function verify(
  source: Source,
  markers: string,
  table: readonly FileSystem[],
): Promise<string | undefined> {
  const { mount, path, isUserData } = source;
  const own = hash128(resolve(mount.source));
  const markerOf = (point: string): string =>
    join(markers, point === path ? own : `${own}-${hash128(point)}`);
  const recorded = (fs.existsSync(markers) ? fs.readdirSync(markers) : [])
    .filter((name) => name.startsWith(own))
    .map((name) => (name === own ? path : fs.readFileSync(join(markers, name), 'utf8').slice(0, -1)))
    .filter((point) => fs.existsSync(markerOf(point)));
  for (const point of recorded) {
    if (!(await isUnmounted(point, path, table))) continue;
    const place =
      point === path ? `the mount source ${mount.source}` : `${point} for the mount source ${mount.source}`;
    return `nothing is mounted at ${place} any more: mount its disk, or delete ${markerOf(point)} to use the directory as it is`;
  }
  const absent = isUserData && !isCreatable(mount) ? await awaitedMountOf(path) : undefined;
  if (absent !== undefined)
    return `the mount source ${mount.source} is empty, and nothing is mounted at ${absent}: mount it, or remove it from /etc/fstab`;
  for (const point of dependenciesOf(source, table).filter((one) => !recorded.includes(one))) {
    makeDirectory(markers);
    writeDurably(markerOf(point), `${point}\n`);
  }
  return undefined;
}

/** The mount points that must be present for the source to show its data (E1). */
function dependenciesOf({ path, isUserData }: Source, table: readonly FileSystem[]): readonly string[] {
  const around = fileSystemOf(path, table)?.point ?? '/';
  if (!isUserData) return around === path ? [path] : [];
  const below = table.filter(
    ({ point, type }) => justBelow.test(relative(path, point)) && !programTypes.test(type),
  );
  return [around, ...below.map(({ point }) => point)].filter((point) => point !== '/');
}

async function isUnmounted(point: string, path: string, table: readonly FileSystem[]): Promise<boolean> {
  const system = fileSystemOf(point, table);
  if (system?.point === point || system?.type === 'autofs') return false;
  if (isWithin(path, [point])) return !isWithin(fileSystemOf(path, table)?.point ?? '/', [point]);
  // The mount point of a removable disk vanishes with it.
  return isWithin(point, [path]) && (await locate(point, { timeoutMs: networkTimeoutMs })).kind === 'found';
}

/** E3. The mount point of /etc/fstab for which the empty directory `path` waits. `path` is without links. */
export async function awaitedMountOf(path: string, fstab?: string): Promise<string | undefined> {
  const absent = absentMountPointOf(path, fstab);
  if (absent === undefined) return undefined;
  const { stdout, error } = await tryRun(['find', path, '!', '-type', 'd', '-print', '-quit'], quickTool);
  return error === undefined && stdout === '' ? absent : undefined;
}
