// Reconciles volumes with the disks after a restore of the cluster. The restored state may have an earlier
// epoch, another node, or no data at all. So the controller calls `recoverySteps` for each group, which
// confirms the row, adopts a later directory, or continues from a copy (V7 of ../schema.ts).
//
// R1. Nothing is decided while a node that is not down has yet to report.
// R2. The latest directory wins, because it loses nothing.
// R3. A copy loses writes, so it is used without a user's consent only if no node that is down may have the
//     directory.

import type { Volume } from '../../../model/objects.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { failoverCandidates, needsConsent } from './candidates.ts';
import { volumeEpoch, isDown, isMissing, type VolumeFacts, type VolumeStep } from './copies.ts';
import type { Survivor } from './states.ts';
import { unknownLaterData, survivorsOf, unreportedNodes } from './survivors.ts';

/** `group` may be a single volume that is not ready. */
export function recoverySteps(group: VolumeGroup, facts: VolumeFacts): readonly VolumeStep[] {
  const { view, states } = facts;
  const isReplaced = group.volumes.some(({ status }) => (status.operation?.kind ?? 'move') !== 'move');
  const doubted = group.volumes.filter(
    (volume) => isUnconfirmed(volume, view.clusterId) || unknownLaterData(volume, facts) !== undefined,
  );
  if (doubted.length === 0 || isReplaced || unreportedNodes(facts).length > 0) return []; // R1
  const adoptions = doubted.flatMap((volume): VolumeStep[] => {
    const found = directoryToAdopt(volume, facts); // R2
    if (found === undefined) return [];
    return [
      {
        kind: 'volume.adopt',
        volume: volumeEpoch(volume),
        node: found.node,
        directory: { uid: found.uid, epoch: found.epoch },
      },
    ];
  });
  if (adoptions.length > 0) return adoptions;
  const isLost = (volume: Volume): boolean =>
    unknownLaterData(volume, facts) !== undefined ||
    isMissing(volume, states) ||
    (volume.status.phase === 'ready' && view.nodes.get(group.node) === undefined);
  if (doubted.some(isLost)) return stepsFromCopy(group, facts);
  return doubted
    .filter(
      (volume) =>
        volume.status.phase === 'ready' && isCurrentDirectory(survivorsOf(volume, facts)[0], volume),
    )
    .map((volume) => ({ kind: 'volume.confirm', volume: volumeEpoch(volume) }));
}

const isCurrentDirectory = (survivor: Survivor | undefined, { status }: Volume): boolean =>
  survivor?.kind === 'directory' && survivor.node === status.node && survivor.epoch === status.epoch;

function directoryToAdopt(volume: Volume, facts: VolumeFacts): Survivor | undefined {
  const { node = '', epoch } = volume.status;
  const later = unknownLaterData(volume, facts);
  if (later !== undefined) return later.kind === 'directory' ? later : undefined;
  // Its disk is in a node of another name.
  const [best] = survivorsOf(volume, facts);
  const isOwnerGone = isDown(node, facts.view) || isMissing(volume, facts.states);
  return isOwnerGone && best?.kind === 'directory' && !best.isNew && best.epoch === epoch ? best : undefined;
}

function stepsFromCopy(group: VolumeGroup, facts: VolumeFacts): readonly VolumeStep[] {
  if ([...facts.view.nodes.values()].some(({ status }) => status.state === 'down')) return []; // R3
  const [best] = failoverCandidates(group, facts);
  if (best === undefined || needsConsent(group, best)) return [];
  const isLatest = group.volumes.every(
    (volume, at) => best.volumes[at]?.copy.epoch === survivorsOf(volume, facts)[0]?.epoch,
  );
  return isLatest
    ? [{ kind: 'volume.recover', to: best.to, volumes: best.volumes, isOwnerOutdated: true }]
    : [];
}
