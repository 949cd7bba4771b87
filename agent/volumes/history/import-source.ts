// Finds the directory that an import reads, and refuses those that it must not read.
//
// I1. It never reads the directory of an agent or a peer. Those have the keys of the cluster, and any service
//     could mount the volume.
// I2. It never reads files that a container is writing. The import cannot pause that container, so the copy
//     could be inconsistent.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import type { DataSource } from '../../../src/model/volumes/status-schema.ts';
import { type Engine, EngineGone, isStatus } from '../../../src/platform/engine/engine.ts';
import { showsSnapshots } from '../../../src/platform/fs/zfs-snapshots.ts';
import { hangs, silenceOf } from '../../shares/shares.ts';
import { overlaps, volumesDirectoryOf } from '../paths.ts';
import { diskRootsOf } from '../places/disk-records.ts';

export type ImportSource = Extract<DataSource, { kind: 'path' | 'docker' }>;
export type ImportEngine = Pick<Engine, 'ask'>;

interface EngineVolume {
  readonly Driver: string;
  readonly Mountpoint: string;
  readonly Options?: { readonly o?: string; readonly device?: string } | null;
}

export interface ListedContainer {
  readonly Names: readonly string[];
  readonly State?: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly Mounts?:
    | readonly { readonly Name?: string; readonly Source?: string; readonly RW?: boolean }[]
    | null;
}

/** The files of the kernel, and the sockets and secrets of running programs. */
const systemDirectories = ['/dev', '/proc', '/run', '/sys'];

export class MissingSource extends Error {}

export interface ImportSurroundings {
  readonly engine: ImportEngine;
  readonly agentDirectory: string;
}

/** Returns the source's directory, with links resolved. Throws a message for the user. */
export async function directoryOf(source: ImportSource, surroundings: ImportSurroundings): Promise<string> {
  const path = await pathOf(source, surroundings);
  if (fs.statSync(path).isDirectory()) return path;
  throw new Error(`${source.kind === 'path' ? source.path : path} is not a directory`);
}

/** Like {@link directoryOf}, but it may be a file. */
export async function pathOf(
  source: ImportSource,
  { engine, agentDirectory }: ImportSurroundings,
): Promise<string> {
  const named = source.kind === 'path' ? source.path : await mountpointOf(source.volume, engine);
  if (hangs(named)) throw new Error(silenceOf(named));
  const path = resolved(named);
  if (path === undefined && isDenied(named))
    throw new Error(`the agent may not read ${named}: run it as root`);
  if (path === undefined) throw new MissingSource(`${named} does not exist on this node`);
  if (isWithin(path, systemDirectories) && !isWithin(path, ['/run/media']))
    throw new Error(`${named} is a directory of the system`);
  const own = [agentDirectory, volumesDirectoryOf(agentDirectory)].flatMap((one) => resolved(one) ?? []);
  const clash =
    [...own, ...diskRootsOf(agentDirectory)].find((one) => overlaps(one, path)) ?? daemonAround(path);
  if (clash !== undefined)
    throw new Error(
      `${named} overlaps ${clash}, which belongs to orion: name the directory of the data alone`,
    );
  return path;
}

/** Throws a message for the user if a running container can write to the source (I2). */
export async function assertUnused(source: ImportSource, path: string, engine: ImportEngine): Promise<void> {
  const running = await engine
    .ask<readonly ListedContainer[]>({ path: '/containers/json' })
    .catch((error: unknown) => {
      if (source.kind === 'path' && error instanceof EngineGone) return [];
      throw error;
    });
  const user = running.find(({ Mounts }) =>
    Mounts?.some(({ Name, Source = '', RW }) => {
      if (RW === false) return false;
      if (source.kind === 'docker' && (Name === source.volume || Source === source.volume)) return true;
      // A container that mounts a parent, such as a file manager, is unlikely to be the one that writes.
      return Source.startsWith('/') && isWithin(resolved(Source) ?? Source, [path]);
    }),
  );
  const name = user?.Names[0]?.replace(/^\//, '');
  if (user !== undefined) throw new Error(`the running container ${name} can write to it: stop that first`);
}

async function mountpointOf(name: string, engine: ImportEngine): Promise<string> {
  const { Driver, Mountpoint, Options } = await engine
    .ask<EngineVolume>({ path: `/volumes/${encodeURIComponent(name)}` })
    .catch((error: unknown) => {
      if (!isStatus(error, 404)) throw error;
      throw new MissingSource(
        `the container engine has no volume ${name}: Compose names its volumes PROJECT_NAME`,
      );
    });
  const { o = '', device } = Options ?? {};
  if (Driver === 'local' && device === undefined) return Mountpoint;
  if (Driver === 'local' && device !== undefined && /(^|,)r?bind(,|$)/.test(o)) return device;
  // Its mount point is empty unless a container runs.
  throw new Error(`the engine mounts ${name} only for containers: mount it yourself, and import that path`);
}

function isDenied(path: string): boolean {
  try {
    fs.statSync(path);
    return false;
  } catch (error) {
    return isErrno(error, 'EACCES');
  }
}

/** The real path. Undefined if it is missing, may not be read, or is on a share that hangs. */
export function resolved(path: string): string | undefined {
  if (hangs(path)) return undefined;
  try {
    return fs.realpathSync(path);
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ENOTDIR', 'EACCES')) return undefined;
    throw error;
  }
}

/**
 * The data directory of a peer or of another agent that `path` is in, or that it has within two levels (I1).
 */
function daemonAround(path: string): string | undefined {
  const children = fs.statSync(path).isDirectory() ? subdirectoriesOf(path) : [];
  return daemonAbove(path) ?? [...children, ...children.flatMap(subdirectoriesOf)].find(isDaemonDirectory);
}

export function daemonAbove(path: string): string | undefined {
  if (isDaemonDirectory(path)) return path;
  return path === '/' ? undefined : daemonAbove(dirname(path));
}

/** Recognises the directory of an agent or a peer by the files in it. */
const isDaemonDirectory = (directory: string): boolean =>
  [
    ['identity.json', 'replicas'],
    ['state/CURRENT', 'log'],
  ].some((names) => names.every((name) => fs.existsSync(join(directory, name))));

/** Bounded, because this blocks the agent. */
function subdirectoriesOf(path: string): string[] {
  const entriesMax = 64;
  const found: string[] = [];
  const directory = fs.opendirSync(path);
  try {
    for (let count = 0; count < entriesMax; count += 1) {
      const entry = directory.readSync();
      if (entry === null) break;
      if (showsSnapshots(path, entry.name)) continue;
      const inner = join(path, entry.name);
      if (entry.isDirectory() && hangs(inner)) throw new Error(silenceOf(inner));
      if (entry.isDirectory() && fs.existsSync(inner)) found.push(inner);
    }
  } finally {
    directory.closeSync();
  }
  return found;
}
