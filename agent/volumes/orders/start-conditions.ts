// Decides whether a replica may start on a volume, must wait, or must fail.
//
// C3. Nothing starts on a volume that the orders call outdated, or whose workloads a move, restore or import has stopped.
// C4. With automatic failover, a start needs the orders of the current session: the volume may have failed over since the last one.

import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import type { Ownership } from './ownership.ts';
import type { VolumeParts } from './parts.ts';

interface LeaderFacts {
  /** Whether the current orders came in the current session. */
  readonly hasSentOrders: boolean;
  /** Whether orders may still follow the last assignments. */
  readonly mayGetOrders: boolean;
  readonly recordsPlaces: boolean;
}

/** Returns what a replica with this claim must wait for, if anything (C3, C4, and C6 of reconciler.ts). */
export function startBlocker(
  { ownership, faults }: VolumeParts,
  claim: VolumeEpoch,
  { hasSentOrders, mayGetOrders, recordsPlaces }: LeaderFacts,
): string | undefined {
  const { name, uid, epoch } = claim;
  if (startError(ownership, claim) !== undefined) return undefined;
  const group = ownership.groupOf(uid);
  const awaited = group && faults.startBlocker(group, claim);
  if (awaited !== undefined) return awaited;
  const volume = group?.volumes.find((one) => one.uid === uid && one.epoch === epoch);
  if (volume !== undefined && ownership.isComing(volume)) return `the data of its volume ${name}`;
  if (volume?.operation !== undefined && volume.operation.step !== 'preparing')
    return `the ${volume.operation.kind} of its volume ${name}`;
  // The first orders of a session may name a copy that is ahead.
  const needsOrders = group?.fence !== undefined || (mayGetOrders && recordsPlaces);
  const isInDoubt = ownership.has(claim)
    ? ownership.isHandedOver(name) || (needsOrders && !hasSentOrders)
    : volume === undefined && mayGetOrders;
  return isInDoubt ? `the leader to confirm that its volume ${name} is on this node` : undefined;
}

/** Returns why a replica with this claim must not start, if so (C3). */
export function startError(ownership: Ownership, { name, uid, epoch }: VolumeEpoch): string | undefined {
  const isOutdated = (ownership.ordered(uid)?.epoch ?? epoch) > epoch;
  return isOutdated ? `the volume ${name} has newer data than this replica was assigned` : undefined;
}
