// Where volumes are on a node, and how replicas get to see them.

import { existsSync, lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isInconclusive } from '../../src/lib/errors.ts';
import { isWithin } from '../../src/lib/posix-path.ts';
import { knownNamesOf } from '../../src/model/services/renamed.ts';
import type { VolumeMount } from '../../src/model/services/volume-schema.ts';
import { volumeVariableOf } from '../../src/model/services/volumes.ts';
import { diskDirectory } from '../../src/model/volumes/places.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { hangs, reach } from '../shares/shares.ts';
import { diskRootsOf } from './places/disk-records.ts';

export const volumesDirectoryOf = (agentDirectory: string): string => join(agentDirectory, 'volumes');

/** Whether `volumes`, the directory of all volumes, is a link to a disk that is not mounted. */
export const isDiskMissing = (volumes: string): boolean =>
  !existsSync(volumes) && lstatSync(volumes, { throwIfNoEntry: false }) !== undefined;

/** Follows the links in the part that exists. */
export function realPathOf(path: string): string {
  if (hangs(path)) return reach(path);
  try {
    return realpathSync(path);
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return join(realPathOf(dirname(path)), basename(path));
  }
}

export const overlaps = (a: string, b: string): boolean => isWithin(a, [b]) || isWithin(b, [a]);

/** The target of `volumes/NAME`, if that is a link to a named disk (S2 of places/sites.ts). */
export function linkedDirectoryOf(volumes: string, name: string): string | undefined {
  try {
    const target = readlinkSync(join(volumes, name));
    return basename(target) === name && basename(dirname(target)) === diskDirectory ? target : undefined;
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return undefined;
  }
}

/** Next to data that may have lost files with a branch of its pool (places/lost-branches.ts). */
export const doubtName = 'doubted';
export const markerName = 'volume.json';
/** The part of a volume's directory that services see. */
export const dataName = 'data';

/** Next to the marker, while the files are in an image (devices/record.ts). */
export const onDeviceName = 'on-device';

/** Next to data: the id of the version that has run on it (versions/store.ts). */
export const versionLabelName = 'version';

/** The record of the checksums of kept data (copier/seals.ts). */
export const sealName = 'seal.json';

/** The part of thin kept data that users see (thin.ts). */
export const changedName = 'changed';

/**
 * Takes the place of `data` in kept data that has only some files, so that nothing can take them for a
 * volume.
 */
export const partName = 'part';

const sourceOf = (agentDirectory: string, { volume, subPath = '' }: VolumeMount): string =>
  join(volumesDirectoryOf(agentDirectory), volume, dataName, subPath);

/**
 * The data of the volume that `source` is in. Follows only the links above the volume's own directory, and
 * that to a named disk.
 */
export function realDataOf(source: string, mount: VolumeMount): string {
  const within = join(mount.volume, dataName, mount.subPath ?? '');
  const volumes = source.slice(0, -within.length);
  const linked = linkedDirectoryOf(volumes, mount.volume);
  if (linked !== undefined && diskRootsOf(dirname(volumes)).includes(dirname(linked)))
    return join(linked, dataName);
  return join(realpathSync(volumes), mount.volume, dataName);
}

/**
 * `assigned` with a mount or a variable for each of its volumes, so that runtimes need not know them. The mounts are `shared`: such
 * a source is never created, and is not reported as data.
 */
export function withVolumePaths(agentDirectory: string, assigned: Assigned): Assigned {
  const { workload } = assigned;
  if (workload.volumes === undefined) return assigned;
  const env = { ...workload.env };
  const mounts = [...(workload.mounts ?? [])];
  for (const mount of workload.volumes) {
    const { volume, target, readOnly } = mount;
    const source = sourceOf(agentDirectory, mount);
    if (target === undefined) {
      for (const name of knownNamesOf(workload, volume)) env[volumeVariableOf(name)] = source;
    } else mounts.push({ source, target, shared: true, ...(readOnly === true && { readOnly }) });
  }
  return { ...assigned, workload: { ...workload, env, ...(mounts.length > 0 && { mounts }) } };
}
