// Decides which of a node's volumes and copies are abandoned when it rejoins a cluster after a takeover.
// `SavedOrders` calls this pure function with the first orders of the winning side, and abandoned.ts sets the
// data aside.
//
// After a split, both sides continue from the same epochs and generations, so these numbers do not show which
// side wrote some data. The node's last orders from before do. Data that they name stays in use only if the
// new side continues exactly that history.

import type { Takeover } from '../../../src/model/takeover.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';

interface OwnerAndEpoch {
  readonly epoch: number;
  /** Undefined for a copy that is being given up. */
  readonly owner: string | undefined;
}

interface Parting {
  readonly nodeId: string;
  /** The last orders of the old side, with the id of its takeover if it had one. */
  readonly before: { readonly orders: VolumeOrders; readonly side?: string | undefined };
  /** The first orders of the new side. */
  readonly after: VolumeOrders;
  readonly takeover: Takeover;
}

/** The uids of the volumes whose directories and copies are to be set aside. */
export function abandonedVolumes({ nodeId, before, after, takeover }: Parting): string[] {
  const followedOtherTakeover =
    before.side !== undefined && takeover.follows.every(({ id }) => id !== before.side);
  const hasStayed = (node = ''): boolean => !followedOtherTakeover && takeover.staying.includes(node);
  const isContinued = (old: OwnerAndEpoch, next: OwnerAndEpoch | undefined): boolean => {
    if ((next?.epoch ?? Infinity) < old.epoch) return false;
    if (old.owner === nodeId) return next?.owner === nodeId;
    return (
      hasStayed(nodeId) || hasStayed(old.owner) || (next?.owner === old.owner && next?.epoch === old.epoch)
    );
  };
  const continued = ownersIn(after);
  return [...ownersIn(before.orders)].flatMap(([uid, old]) =>
    isContinued(old, continued.get(uid)) ? [] : uid,
  );
}

const ownersIn = ({ groups, discard }: VolumeOrders): ReadonlyMap<string, OwnerAndEpoch> =>
  new Map<string, OwnerAndEpoch>([
    ...discard.map(({ uid, epoch }) => [uid, { epoch, owner: undefined }] as const),
    ...groups.flatMap(({ owner, volumes }) =>
      volumes.map(({ uid, epoch }) => [uid, { epoch, owner }] as const),
    ),
  ]);
