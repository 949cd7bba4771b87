// Lists the *candidates* of a failover: the nodes that are up and have a copy or a mirror of each volume of a
// group. failover-plan.ts ranks them by whether the users can run there, and recovery.ts takes the newest.
// See A1 and A4 of failover.ts.

import type { Volume } from '../../../model/objects.ts';
import type { Failover } from '../../../model/volumes/copy-commands.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { FailoverTarget } from '../../../model/volumes/status-schema.ts';
import { plus, stepOf } from '../../../server/control/scheduler/load.ts';
import { canRun, volumeEpoch, isMissing, type VolumeFacts } from './copies.ts';
import { loadOfGroup, loadOfNode } from './loads.ts';
import { mirrorAsSource } from './mirror-facts.ts';
import { copyIn } from './states.ts';
import { unknownLaterData, survivorsOf } from './survivors.ts';

/** A node with a copy of the whole group. */
export interface Candidate extends Pick<Failover, 'to' | 'volumes'> {
  /** The time of its oldest volume. */
  readonly time: string;
}

/**
 * The candidates with the newest data first. Among equals come those that can run the users, then those that
 * are not cordoned, then the emptiest.
 */
export function failoverCandidates(group: VolumeGroup, facts: VolumeFacts): readonly Candidate[] {
  const { view, states } = facts;
  const uids = group.volumes.map((volume) => survivorsOf(volume, facts)[0]?.uid ?? volume.metadata.uid);
  const candidates = [...states.current].flatMap(([to, state]): Candidate[] => {
    const volumes = group.volumes.flatMap((volume, at): Candidate['volumes'] => {
      const mirrored = mirrorAsSource(volume, to, facts);
      if (mirrored !== undefined) return [mirrored];
      const uid = uids[at] ?? '';
      const generation = copyIn(state, { uid });
      return generation === undefined ? [] : [{ ...volumeEpoch(volume), copy: { ...generation, uid } }];
    });
    const [time] = volumes.map(({ copy }) => copy.time).toSorted();
    const isWhole = time !== undefined && volumes.length === group.volumes.length;
    return isWhole && view.nodes.get(to)?.status.state === 'ready' ? [{ to, volumes, time }] : [];
  });
  const fitness = ({ to }: Candidate): number =>
    2 * Number(canRun(group, to, view)) + Number(view.nodes.get(to)?.spec.schedulable !== false);
  const fullness = ({ to }: Candidate): number => {
    const node = view.nodes.get(to);
    return node === undefined ? 0 : stepOf(node, plus(loadOfNode(to, facts), loadOfGroup(group, facts)));
  };
  return candidates.sort(
    (a, b) =>
      newerFirst(a, b) ||
      fitness(b) - fitness(a) ||
      fullness(a) - fullness(b) ||
      Date.parse(b.time) - Date.parse(a.time) ||
      (a.to < b.to ? -1 : 1),
  );
}

const countCurrentMirrors = ({ volumes }: Candidate): number =>
  volumes.filter(({ mirror }) => mirror?.isCurrent === true).length;

/** More current mirrors come first. Then each volume votes for the candidate that has its later generation. */
export const newerFirst = (a: Candidate, b: Candidate): number =>
  countCurrentMirrors(b) - countCurrentMirrors(a) ||
  a.volumes.reduce(
    (sum, { copy }, at) => sum + Math.sign(compareGenerations(b.volumes[at]?.copy ?? copy, copy)),
    0,
  );

/** The state of the candidate's mirrors. Undefined if any volume would continue from a copy. */
export function mirrorStateOf({ volumes }: Candidate): FailoverTarget['mirror'] {
  if (volumes.some(({ mirror }) => mirror === undefined)) return undefined;
  if (volumes.some(({ mirror }) => mirror?.isCurrent !== true)) return 'stale';
  return volumes.some(({ mirror }) => mirror?.hasCrashed === true) ? 'crashed' : 'current';
}

/**
 * Whether only a user may choose this candidate (A4): it lacks synced writes, has a copy from before a restore or an import, or shows
 * its volumes at different times.
 */
export function needsConsent({ volumes }: VolumeGroup, candidate: Candidate): boolean {
  return candidate.volumes.some(({ uid, copy, mirror }, at) => {
    if (volumes[at]?.status.device !== undefined) return mirror?.isCurrent !== true;
    const isReplaced = uid === copy.uid && copy.epoch < oldestEpochOf(volumes[at]);
    return isReplaced || copy.time !== candidate.time;
  });
}

/** The earliest epoch that the data of `volume` is known to continue. */
function oldestEpochOf(volume: Volume | undefined): number {
  if (volume?.status.phase !== 'ready') return 0;
  const { origin, epoch } = volume.status;
  if (origin?.kind === 'copy') return origin.generation.epoch;
  if (origin?.kind === 'mirror') return origin.since;
  return origin?.kind === 'directory' ? origin.epoch : epoch;
}

/** Whether the owner, although it may be up, does not have the latest data. */
export const isOwnerOutdated = ({ volumes }: VolumeGroup, facts: VolumeFacts): boolean =>
  volumes.some((volume) => isMissing(volume, facts.states) || unknownLaterData(volume, facts) !== undefined);
