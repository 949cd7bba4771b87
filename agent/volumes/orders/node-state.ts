// Builds the report about this node's volumes, which the reconciler sends to the leader. It reads no file.
//
// F1. A node acknowledges the fence of a group, which allows an automatic failover, only if every replica
//     that mounts the group has `onIsolation: stop`, or is spared. That must hold in the supervisor, which
//     informs the guard process in the same turn, and in the saved assignments, so that the next agent stops
//     the replica, too.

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

/** `work` has the states of the tasks and of the extensions. */
export function buildNodeState(
  parts: VolumeParts,
  contents: Contents,
  work: readonly ExtensionState[],
  { desired, assigned }: ModuleHost,
): VolumeState {
  const { disks, orders, ownership, faults } = parts;
  const { state: copier, problem } = parts.copier;
  const { places, directories, missing, warnings, kept: all } = contents;
  const states: Partial<VolumeState>[] = [copier ?? {}, { warnings }, ...work];
  const ordered = orders.current.groups.flatMap(({ volumes }) => volumes);
  if (problem !== undefined)
    states.push({ warnings: ordered.map(({ uid }) => ({ uid, message: problem, stopsCopies: true })) });
  const mayFence = hasProc && orders.isSaved && desired.unsaved === undefined; // Guards need /proc.
  const fenced = ownership.owned.filter(({ fence }) => mayFence && fence !== undefined);
  const faulty = faults.state();
  const unusable = faulty.map(({ name, uid, epoch }) => ({ name, uid, epoch }));
  const listed = directories.filter(({ uid }) => !orders.abandoned.includes(uid));
  // Entries with only a part of a volume are last, since a long list is cut.
  const kept = [...all.filter(isWhole), ...all.filter((one) => !isWhole(one))];
  const devices = work
    .flatMap((one) => one.devices ?? [])
    .filter(({ uid }) => !orders.abandoned.includes(uid));
  const notices = [...states.flatMap((one) => one.notices ?? []), ...collapseNotices(kept)];
  states.push({
    warnings: notices.filter(({ kind }) => kind !== 'repair').map(({ uid, message }) => ({ uid, message })),
  });
  return {
    ...(copier?.port !== undefined && { port: copier.port }),
    directories: listed.map((directory) => describeDirectory(parts, directory)),
    missing: [...unusable, ...missing.filter(({ uid }) => unusable.every((one) => one.uid !== uid))],
    places,
    faults: faulty,
    ...(disks.places.length > 0 && { space: disks.space() }),
    copies: (copier?.copies ?? []).flatMap((copy) => {
      if (!contents.copies.has(copy.uid) || orders.abandoned.includes(copy.uid)) return [];
      const disk = contents.copies.get(copy.uid);
      return disk === undefined ? copy : Object.assign({ disk }, copy);
    }),
    kept: [...kept.map(describeKept), ...work.flatMap((one) => one.kept ?? [])],
    ...(notices.length > 0 && { notices }),
    ...(devices.length > 0 && { devices }),
    fences: fenced.length === 0 ? [] : acknowledgedFences(fenced, [...(desired.set ?? []), ...assigned()]),
    progress: states.flatMap((one) => one.progress ?? []),
    warnings: states.flatMap((one) => one.warnings ?? []),
    results: states.flatMap((one) => one.results ?? []),
  };
}

type KeptOnDisk = Contents['kept'][number];
type KeptReport = VolumeState['kept'][number];

function describeKept(entry: KeptOnDisk): KeptReport {
  const { name, uid, id, reason, time, path, only, version, cause, rollout, disk } = entry;
  const { isReusable, isExpiring, isShared, lacksPrecopy } = entry;
  return {
    name,
    uid,
    id,
    reason,
    time,
    path,
    only,
    version,
    cause,
    rollout,
    disk,
    isReusable: isReusable || undefined,
    isExpiring,
    isShared: isShared || undefined,
    lacksPrecopy: lacksPrecopy || undefined,
  };
}

function describeDirectory(
  { copier, sizes }: VolumeParts,
  { name, uid, epoch, isNew, disk, lineage }: Contents['directories'][number],
): VolumeState['directories'][number] {
  const stats = copier.state?.directories.find((one) => one.uid === uid && one.epoch === epoch);
  return { ...stats, ...sizes.of(uid), name, uid, epoch, isNew, disk, lineage };
}

/** `replicas` are the saved ones, and those of the supervisor (F1). */
function acknowledgedFences(owned: readonly GroupOrder[], replicas: readonly Assigned[]): string[] {
  const unguarded = replicas.filter(({ onIsolation }) => onIsolation !== 'stop');
  return owned.flatMap(({ fence, spared, volumes }) => {
    const isOpen = unguarded.some(
      ({ service, workload }) =>
        spared?.users.includes(service) !== true && volumes.some(({ name }) => mountsVolume(workload, name)),
    );
    return fence === undefined || isOpen ? [] : [fence];
  });
}
