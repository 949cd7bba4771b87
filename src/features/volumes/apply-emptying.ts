// Starts a volume without copies again, empty, when the others of its group leave its node (V8 of schema.ts).

import type { Volume } from '../../model/objects.ts';
import { backupTargetsOf } from '../../model/volumes/backups.ts';
import { isUnconfirmed } from '../../model/volumes/inheritance.ts';
import { afterEmptying, type Loss, recordsLosses } from '../../model/volumes/losses.ts';
import {
  type OperationIntent,
  isAlive,
  isStranded,
  volumesLeftBehind,
} from '../../model/volumes/operations.ts';
import { hasFailedPlace } from '../../model/volumes/places.ts';
import { isCache, isCacheAt } from '../../model/volumes/policy.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { withoutWork } from './apply-epoch.ts';
import { volumeLimits } from './limits.ts';
import { withoutDevice } from './state/devices.ts';

/** It becomes `pending`, so it gets the node of its group, and its first replica creates it like a new one. */
export function startEmpty(overlay: Overlay, volume: Volume, cause: string): void {
  const { name, uid } = volume.metadata;
  const {
    node,
    origin: _origin,
    holders: _holders,
    ...status
  } = withoutWork(overlay, withoutDevice(volume.status), 'the volume started empty');
  const isFirstAfterRestore = isUnconfirmed(volume, overlay.clusterId); // V7
  const epoch = status.epoch + (isFirstAfterRestore ? volumeLimits.epochsSkippedAfterRestore : 0);
  overlay.put('volume', {
    ...volume,
    status: {
      ...withField(status, 'losses', lossesOf(overlay, volume)),
      ...(isFirstAfterRestore && { confirmedIn: overlay.clusterId }),
      phase: 'pending',
      epoch,
      abandonedEpoch: epoch,
    },
  });
  recordEvent(overlay, {
    regarding: { kind: 'Volume', name, uid },
    type: 'Warning',
    reason: 'VolumeEmptied',
    message: `it has ${volume.spec.copies === 0 ? '`copies: 0`' : 'no copy'}, and starts empty after ${cause}; ${node} sets its directory aside`,
    source: 'scheduler',
  });
}

/** A restored cluster does not know of the backups that followed its state. */
function lossesOf({ clusterId, time }: Overlay, volume: Volume): Loss[] {
  const { losses = [], backup } = volume.status;
  if (!recordsLosses(volume)) return losses;
  if (isUnconfirmed(volume, clusterId) && backupTargetsOf(volume).length > 0)
    return afterEmptying(losses, { sizeBytes: backup?.sizeBytes ?? 0 }, time);
  return backup === undefined ? losses : afterEmptying(losses, backup, time);
}

/**
 * The stranded caches, which start empty after a restore or an import unless another volume would keep the app from starting anyway.
 * Below level 6, so do lost volumes without copies, and those that a leader of that level has given up.
 */
export function volumesToEmpty(overlay: Overlay, intent: OperationIntent): readonly Volume[] {
  if (intent.kind === 'move') return [];
  const left = volumesLeftBehind(intent, overlay);
  const stranded = left.filter((one) => isStranded(one, intent, overlay));
  const isGivenUp = ({ metadata }: Volume): boolean => intent.emptied?.includes(metadata.name) === true;
  const isLost = (one: Volume): boolean =>
    !isAlive(one.status.node, overlay) || hasFailedPlace(overlay.get('node', one.status.node ?? ''), [one]);
  // After a restore of the cluster, its backup is restored next.
  const awaitsBackup = (one: Volume): boolean =>
    backupTargetsOf(one).length > 0 && isUnconfirmed(one, overlay.clusterId);
  const emptied = stranded.filter(
    (one) =>
      isCache(one) || (isCacheAt(overlay.level, one) && isLost(one) && !awaitsBackup(one)) || isGivenUp(one),
  );
  return emptied.length === left.length ? left : stranded.filter(isGivenUp);
}
