// Interprets the *faults* that an owner reports about a volume that it cannot use, although it is up: the
// disk is missing or failing, or the owner *holds the volume back* because a copy has later data
// (src/model/volumes/lineage.ts). The status, the failover and the orders use these functions. Pure.
//
// - The owner decides on a fault, from its files. It stops the replicas, and also lists the volume as
//   `missing`, which allows a failover.
// - The leader only tells the owner of each copy that may be ahead of it, and has no such copy discarded. It
//   cannot decide that itself, because the reports of a holder and an owner arrive in any order.

import type { Volume } from '../../../model/objects.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { emptyLineage, isAhead, offeredTo } from '../../../model/volumes/lineage.ts';
import { isBinding } from '../../../model/volumes/places.ts';
import type { VolumeFault, VolumeOrders } from '../../../protocol/agent/volume-orders.ts';
import type { VolumeFacts } from './copies.ts';
import { copyIn, directoryIn } from './states.ts';

const faultOf = ({ metadata, status }: Volume, { states }: VolumeFacts): VolumeFault | undefined =>
  states.current
    .get(status.node ?? '')
    ?.faults?.find(({ uid, epoch }) => uid === metadata.uid && epoch === status.epoch);

export const isHeldBack = (volume: Volume, facts: VolumeFacts): boolean =>
  faultOf(volume, facts)?.kind === 'heldBack';

/** The outage of `volume`, if it or another volume of its group has a fault. */
export function faultText(volume: Volume, group: VolumeGroup, facts: VolumeFacts): string | undefined {
  const fault = [volume, ...group.volumes].map((one) => faultOf(one, facts)).find((one) => one !== undefined);
  if (fault === undefined) return undefined;
  if (fault.kind !== 'heldBack') return `its disk on ${group.node} is ${fault.kind} (${fault.message})`;
  const subject = fault.uid === volume.metadata.uid ? 'it' : `the volume ${fault.name} of its group`;
  return `${subject} is held back on ${group.node} (${fault.message})`;
}

/** The hint that keeps the group on its node, if it has a fault. */
export function faultHint(group: VolumeGroup, facts: VolumeFacts): string | undefined {
  const faults = group.volumes.flatMap((volume) => faultOf(volume, facts) ?? []);
  const heldBack = faults.find(({ kind }) => kind === 'heldBack');
  if (heldBack !== undefined)
    return `\`orion volume accept ${heldBack.name}\` continues with the files that ${group.node} has`;
  return faults.length === 0 ? undefined : 'it continues by itself when the disk is back';
}

/**
 * For how long the disk of the group has been missing or failing. Undefined unless it may fail over by itself: the owner has stopped
 * all its replicas, has sent what it could still read, and holds no volume back.
 */
export function diskFailedMs(group: VolumeGroup, facts: VolumeFacts): number | undefined {
  const faults = group.volumes.flatMap((volume) => faultOf(volume, facts) ?? []);
  if (faults.length === 0 || faults.some(({ kind, isSettled }) => kind === 'heldBack' || !isSettled))
    return undefined;
  return Math.max(...faults.map(({ uid }) => facts.states.faultyMs(group.node, uid)));
}

/** Whether `node` has a copy that the owner is not known to descend from. */
export function mayBeAhead({ metadata, status }: Volume, node: string, { states }: VolumeFacts): boolean {
  const { node: owner = '', epoch } = status;
  const report = states.current.get(owner);
  const keepsNoLineage = report !== undefined && report.places === undefined;
  if (node === owner || keepsNoLineage) return false;
  const lineage = directoryIn(report, metadata)?.lineage ?? emptyLineage;
  return isAhead(copyIn(states.last.get(node), metadata), { epoch, follows: offeredTo(lineage, node) });
}

/** Whether `node` has the copy for which the group is held back. Others may have higher numbers, from after the rollback. */
export const hasUndoneWrites = ({ volumes }: VolumeGroup, node: string, facts: VolumeFacts): boolean =>
  volumes.some((volume) => isHeldBack(volume, facts) && mayBeAhead(volume, node, facts));

/** The part of the orders of `node` that lets it check its files. */
export function ordersToCheckFiles(
  node: string,
  { groups }: Pick<VolumeOrders, 'groups'>,
  facts: VolumeFacts,
): Pick<VolumeOrders, 'places' | 'witnesses'> {
  const { view, states } = facts;
  const places = (view.nodes.get(node)?.status.places ?? [])
    .filter((place) => isBinding(place, view.clusterId))
    .map(({ name, id, isGivenUp }) => (isGivenUp ? { name, id, isGivenUp } : { name, id }));
  const witnesses = groups
    .flatMap(({ owner, volumes }) => (owner === node ? volumes : []))
    .flatMap(({ name }) => view.table('volume').get(name) ?? [])
    .flatMap((volume) =>
      [...states.last].flatMap(([holder, state]) => {
        const copy = copyIn(state, volume.metadata);
        if (copy === undefined || !mayBeAhead(volume, holder, facts)) return [];
        return { uid: volume.metadata.uid, node: holder, epoch: copy.epoch, number: copy.number };
      }),
    );
  return { ...(places.length > 0 && { places }), ...(witnesses.length > 0 && { witnesses }) };
}
