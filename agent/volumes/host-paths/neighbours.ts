// Finds the containers of this node's engine that matter to a converted path: those that should see its view,
// and those that could start a second writer on it (H6 of host-paths.ts).

import { join, relative } from 'node:path';
import { validName } from '../../../src/importing/compose/translate/names.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { type FileSystem, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { type Container, isForeign, labelOf, listContainers, nameOf } from '../conversion/containers.ts';
import { resolved } from '../history/import-source.ts';
import { overlaps } from '../paths.ts';
import type { PathRecord } from './record.ts';

/** Where `docker compose` starts containers. */
const dockerSocket = '/var/run/docker.sock';

export interface Neighbours {
  /** The ids of the running containers that mount the path, a part of it or a parent. */
  readonly containers: readonly string[];
  /** Why it must be read-only. */
  readonly rival: string | undefined;
}

type Path = Pick<PathRecord, 'app' | 'path'>;

const sourcesOf = ({ Mounts }: Container, isWritten = false): string[] =>
  (Mounts ?? []).flatMap(({ Source = '', RW }) =>
    Source.startsWith('/') && !(isWritten && RW === false) ? (resolved(Source) ?? Source) : [],
  );

function isRival(container: Container, { app, path }: Path): boolean {
  const directory = labelOf(container, 'project.working_dir');
  const isOfApp =
    validName(labelOf(container, 'project') || nameOf(container)) === app ||
    (directory !== undefined && isWithin(path, [directory]));
  return isOfApp && isForeign(container) && sourcesOf(container, true).some((one) => isWithin(one, [path]));
}

/** Only the mount table knows what a pin shows (mounts/guard.ts). */
function pinOverlaps(pin: string, path: string, table: readonly FileSystem[]): boolean {
  const pinned = table.filter(({ point }) => isWithin(point, [pin]));
  return table
    .filter(({ point }) => isWithin(path, [point]))
    .some(({ device, root, point }) =>
      pinned.some((one) => one.device === device && overlaps(one.root, join(root, relative(point, path)))),
    );
}

export async function readNeighbours(engine: Engine): Promise<(path: Path) => Neighbours> {
  const all = await listContainers(engine);
  const running = all.flatMap((one) =>
    one.State === 'running' ? { id: one.Id, sources: sourcesOf(one) } : [],
  );
  const table = readMountTable();
  const docker = resolved(dockerSocket);
  const ofEngine =
    docker === undefined || docker === resolved(engine.socket)
      ? undefined
      : 'the agent does not use Docker, in which Compose could start a second writer';
  return (path) => {
    const rival = all.find((one) => isRival(one, path));
    const mayShow = (source: string): boolean =>
      source.startsWith('/run/orion-mounts/')
        ? pinOverlaps(source, path.path, table)
        : overlaps(source, path.path);
    return {
      containers: running.flatMap(({ id, sources }) => (sources.some(mayShow) ? id : [])).toSorted(),
      rival:
        rival === undefined ? ofEngine : `the container ${nameOf(rival)} could write there, too: remove it`,
    };
  };
}

export async function processesOf(containers: readonly string[], engine: Engine): Promise<number[]> {
  const states = await Promise.all(
    containers.map((id) =>
      engine.ask<{ State: { Pid: number } }>({ path: `/containers/${id}/json` }).catch(ignoreMissing),
    ),
  );
  return states.flatMap((one) => one?.State.Pid || []);
}
