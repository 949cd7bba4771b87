// A snapshot of the volumes, copies and kept data on this node's disks. The reconciler calls `readContents`
// at the end of each review, and builds its reports from the result until the next one, so that a report
// reads no file (C1 of reconciler.ts).

import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import type { Place as PlaceReport } from '../../../src/model/volumes/place-schema.ts';
import type { GroupOrder, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import { givenUpWarnings } from '../given-up.ts';
import type { KeptEntry } from '../layout.ts';
import type { Site } from '../places/sites.ts';
import { isShared, lacksPrecopy, sharingWarning } from '../thin.ts';
import type { VolumeParts } from './parts.ts';

export interface Contents extends Pick<VolumeState, 'directories' | 'missing' | 'warnings'> {
  /** The default place is the first. */
  readonly places: PlaceReport[];
  /** The disk of each usable copy, by uid. */
  readonly copies: ReadonlyMap<string, string | undefined>;
  /** See ../thin.ts for the two flags. */
  readonly kept: readonly (KeptEntry &
    Pick<Site, 'disk'> &
    Readonly<Record<'isShared' | 'lacksPrecopy', boolean>>)[];
  /** A path on each disk with volumes or copies. */
  readonly diskPaths: readonly string[];
  /**
   * The names of the volumes for which no work waits. A start, a stop or a regular copy of these needs no
   * review.
   */
  readonly steady: ReadonlySet<string>;
}

export function readContents(parts: VolumeParts, nodeId: string): Contents {
  const { place, disks, layout, orders, ownership } = parts;
  const { missing, warnings } = ownership.state();
  const hung = ownership.owned.flatMap((group) => {
    const hang = parts.faults.hungShareMessageOf(group);
    const message = `on ${nodeId}, ${hang}, so the volume is not copied`;
    return hang === undefined ? [] : group.volumes.map(({ uid }) => ({ uid, message, stopsCopies: true }));
  });
  const directories = readDirectories(parts);
  const kept = readKept(parts);
  const steady = orders.current.groups.filter((group) =>
    group.owner === nodeId ? isServedFromDirectories(parts, group) : hasNoDirectoryHere(group, directories),
  );
  return {
    places: [place, ...disks.places].map((one) => one.report()),
    directories,
    // The leader would take the replicas of a missing volume for stopped ones.
    missing: missing.filter(({ uid }) => hung.every((one) => one.uid !== uid)),
    copies: new Map(
      // A copy on a disk that fails can be neither promoted nor restored.
      (place.problem === undefined ? layout.entriesOf('copies') : [])
        .map((uid) => [uid, layout.sites.ofCopy(uid).disk] as const)
        .filter(([, disk]) => !disks.isFaulty({ disk })),
    ),
    kept,
    warnings: [
      ...warnings,
      ...hung,
      ...readPlaceWarnings(parts, nodeId),
      ...kept.filter((one) => one.isShared).map(sharingWarning),
      ...layout.areasOf('kept').flatMap(givenUpWarnings),
    ],
    diskPaths: readDiskPaths(parts),
    steady: new Set(
      steady
        .filter(({ volumes }) => volumes.every(({ operation }) => operation === undefined))
        .flatMap(({ volumes }) => volumes.map(({ name }) => name)),
    ),
  };
}

/** Reads the lineages of the volumes with these names again, since each copy changes them. */
export function refreshLineages({ faults }: VolumeParts, contents: Contents, names: readonly string[]): void {
  for (const directory of contents.directories)
    if (directory.lineage !== undefined && names.includes(directory.name))
      directory.lineage = faults.inspector.lineageOf(directory);
}

const isServedFromDirectories = ({ faults, directories }: VolumeParts, group: GroupOrder): boolean =>
  faults.faultOf(group) === undefined &&
  faults.stampsOf(group) !== undefined &&
  !group.volumes.some(({ name }) => directories.isOnDevice(name));

const hasNoDirectoryHere = ({ volumes }: GroupOrder, directories: readonly VolumeEpoch[]): boolean =>
  volumes.every(({ name }) => directories.every((one) => one.name !== name));

const readDirectories = ({ layout, directories, ownership, faults }: VolumeParts): Contents['directories'] =>
  directories.list().map(({ name, uid, epoch, isNew }) => ({
    name,
    uid,
    epoch,
    isNew,
    disk: layout.sites.ofName(name).disk,
    lineage: ownership.groupOf(uid) && faults.inspector.lineageOf({ name, uid, epoch }),
  }));

const readKept = ({ layout, disks }: VolumeParts): Contents['kept'] =>
  layout.kept().map((entry) => {
    const { uid, path, isReusable } = entry;
    const { disk } = layout.sites.around(path);
    return Object.assign(entry, {
      disk,
      isShared: isShared(entry),
      lacksPrecopy: lacksPrecopy(entry),
      isReusable: isReusable && (disks.ordered(uid) === undefined || disk === layout.sites.ofCopy(uid).disk),
    });
  });

function readPlaceWarnings(parts: VolumeParts, nodeId: string): Contents['warnings'] {
  const { sites } = parts.layout;
  return [parts.place, ...parts.disks.places].flatMap(({ root, warning }) =>
    (warning === undefined ? [] : parts.orders.current.groups)
      .flatMap(({ volumes }) => volumes)
      .filter(({ uid }) => sites.ofVolume(uid).disk === sites.around(root).disk)
      .map(({ uid }) => ({ uid, message: `on ${nodeId}, ${warning}` })),
  );
}

function readDiskPaths({ place, disks, ownership, faults }: VolumeParts): readonly string[] {
  const { id, problem } = place.report();
  const named = disks.places.flatMap((one) => (one.obstacle() === undefined ? one.root : []));
  if (id === undefined || problem?.kind === 'missing') return named;
  const volumes = ownership.owned.flatMap((group) => group.volumes);
  return [place.root, ...named, ...faults.inspector.mountsOf(volumes)];
}
