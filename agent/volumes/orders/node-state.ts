// Builds the state of this node's volumes, as the leader gets it.
//
// F1. A node acknowledges the fence of a group, which allows an automatic failover, only if every replica that mounts the group has
//     `onIsolation: stop`. That must hold both in the saved assignments and in the supervisor, which informs the guard in the turn in
//     which it learns of that. The next agent then stops it, too.

import { mountsVolume } from '../../../src/model/services/volumes.ts';
import { isWhole } from '../../../src/model/volumes/history.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { GroupOrder, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import type { ModuleHost } from '../../module.ts';
import { hasProc } from '../../runtimes/process/process-table.ts';
import { collapseNotices } from '../history/collapses.ts';
import type { Contents } from './contents.ts';
import type { ExtensionState } from './extension.ts';
import type { VolumeParts } from './parts.ts';

/** Whether the peer of the last session records places. Faults, notices and causes came with the same release. */
export const recordsPlaces = ({ session }: ModuleHost): boolean => session.capabilities.has('level4');

/** `work` has the states of the tasks and of the extensions. */
export function buildNodeState(
  parts: VolumeParts,
  contents: Contents,
  work: readonly ExtensionState[],
  host: ModuleHost,
): VolumeState {
  const { desired, assigned } = host;
  const isKnown = recordsPlaces(host);
  const { disks, orders, ownership, faults } = parts;
  const { state: copier, problem } = parts.copier;
  const { places, directories, missing, warnings, kept: all } = contents;
  const states: Partial<VolumeState>[] = [copier ?? {}, { warnings }, ...work];
  const ordered = orders.current.groups.flatMap(({ volumes }) => volumes);
  if (problem !== undefined) states.push({ warnings: ordered.map(({ uid }) => ({ uid, message: problem })) });
  const mayFence = hasProc && orders.isSaved && desired.unsaved === undefined; // Guards need /proc.
  const fenced = ownership.owned.filter(({ fence }) => mayFence && fence !== undefined);
  const faulty = faults.state();
  const unusable = faulty.map(({ name, uid, epoch }) => ({ name, uid, epoch }));
  // A leader before 0.4.0 knows no faults. It must not take such a volume for a served one.
  const listed = directories
    .filter(({ uid }) => isKnown || faulty.every((one) => one.uid !== uid))
    .filter(({ uid }) => !orders.abandoned.includes(uid));
  // An older leader would take a part for a whole entry. Parts are last, since a long list is cut.
  const kept = [...all.filter(isWhole), ...all.filter((one) => isKnown && !isWhole(one))];
  const devices = work
    .flatMap((one) => one.devices ?? [])
    .filter(({ uid }) => !orders.abandoned.includes(uid));
  const notices = [...states.flatMap((one) => one.notices ?? []), ...collapseNotices(kept)];
  states.push({
    warnings: notices.filter(({ kind }) => kind !== 'repair').map(({ uid, message }) => ({ uid, message })),
  });
  return {
    ...(copier?.port !== undefined && { port: copier.port }),
    directories: listed.map((directory) => describeDirectory(parts, directory, isKnown)),
    missing: [...unusable, ...missing.filter(({ uid }) => unusable.every((one) => one.uid !== uid))],
    ...(isKnown && { places, faults: faulty }),
    ...(isKnown && disks.places.length > 0 && { space: disks.space() }),
    copies: (copier?.copies ?? []).flatMap((copy) => {
      if (!contents.copies.has(copy.uid) || orders.abandoned.includes(copy.uid)) return [];
      const disk = contents.copies.get(copy.uid);
      return isKnown && disk !== undefined ? Object.assign({ disk }, copy) : copy;
    }),
    kept: kept.map(
      ({
        name,
        uid,
        id,
        reason,
        cause,
        time,
        path,
        only,
        isReusable,
        isExpiring,
        isShared,
        lacksPrecopy,
        rollout,
        disk,
        version,
      }) => ({
        name,
        uid,
        id,
        reason,
        time,
        path,
        only,
        cause: isKnown ? cause : undefined,
        rollout: isKnown ? rollout : undefined,
        disk: isKnown ? disk : undefined,
        version,
        isReusable: (isKnown && isReusable) || undefined,
        isExpiring: isKnown ? isExpiring : undefined,
        isShared: (isKnown && isShared) || undefined,
        lacksPrecopy: (isKnown && lacksPrecopy) || undefined,
      }),
    ),
    ...(isKnown && notices.length > 0 && { notices }),
    ...(isKnown && devices.length > 0 && { devices }),
    fences: fenced.length === 0 ? [] : acknowledgedFences(fenced, [...(desired.set ?? []), ...assigned()]),
    progress: states.flatMap((one) => one.progress ?? []),
    warnings: states.flatMap((one) => one.warnings ?? []),
    results: states.flatMap((one) => one.results ?? []),
  };
}

function describeDirectory(
  { copier, sizes }: VolumeParts,
  { name, uid, epoch, isNew, disk, lineage }: Contents['directories'][number],
  isKnown: boolean,
): VolumeState['directories'][number] {
  const stats = copier.state?.directories.find((one) => one.uid === uid && one.epoch === epoch);
  return { ...stats, ...sizes.of(uid), name, uid, epoch, isNew, ...(isKnown && { disk, lineage }) };
}

/** `replicas` are the saved ones, and those of the supervisor (F1). */
function acknowledgedFences(owned: readonly GroupOrder[], replicas: readonly Assigned[]): string[] {
  const unguarded = replicas.filter(({ onIsolation }) => onIsolation !== 'stop');
  return owned.flatMap(({ fence, volumes }) => {
    const isOpen = unguarded.some(({ workload }) => volumes.some(({ name }) => mountsVolume(workload, name)));
    return fence === undefined || isOpen ? [] : [fence];
  });
}
