// Decides which data of a node belongs to the side that has given way to a takeover. Pure.
//
// Both sides count epochs and generations on from the same numbers, so neither shows where data is from. The node's last orders do.
// What they name stays only if the new side continues exactly that history.

import type { Takeover } from '../../../src/model/takeover.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';

interface Mention {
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
  const isRival = before.side !== undefined && takeover.follows.every(({ id }) => id !== before.side);
  const hasStayed = (node = ''): boolean => !isRival && takeover.staying.includes(node);
  const isContinued = (old: Mention, next: Mention | undefined): boolean => {
    if ((next?.epoch ?? Infinity) < old.epoch) return false;
    if (old.owner === nodeId) return next?.owner === nodeId;
    return (
      hasStayed(nodeId) || hasStayed(old.owner) || (next?.owner === old.owner && next?.epoch === old.epoch)
    );
  };
  const continued = mentionsIn(after);
  return [...mentionsIn(before.orders)].flatMap(([uid, old]) =>
    isContinued(old, continued.get(uid)) ? [] : uid,
  );
}

const mentionsIn = ({ groups, discard }: VolumeOrders): ReadonlyMap<string, Mention> =>
  new Map<string, Mention>([
    ...discard.map(({ uid, epoch }) => [uid, { epoch, owner: undefined }] as const),
    ...groups.flatMap(({ owner, volumes }) =>
      volumes.map(({ uid, epoch }) => [uid, { epoch, owner }] as const),
    ),
  ]);
