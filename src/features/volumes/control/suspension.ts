// Suspends automatic failover while the cluster is too small for it, because the fence would then stop apps for nothing. Pure.
//
// S1. With fewer than three voters, a failover that protection has implied is suspended on a voter's machine, whose loss ends the
//     quorum, and on every machine of a small cluster, where the loss of a voter would stop the app. One that a user wrote is suspended
//     only on one of two voters: the only voter cannot be cut off from itself, and its fence still serves a failover from a failed disk.
// S2. A suspension ends only once a failover would succeed. The wish was stored without knowledge of the later machines.
// S3. Nothing changes while the owner is away. It cannot hear of it, so the leases in the log must stay those that it has.

import { isSmallCluster, tolerantVoters } from '../../../model/small-cluster.ts';
import { impliedFailoverLabel } from '../../../model/volumes/conversion.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { automaticFailoverOf, isFailoverSuspended } from '../../../model/volumes/policy.ts';
import type { ClusterView } from '../../../protocol/api/api.ts';
import type { View } from '../../../server/state/view.ts';
import { runsOn } from '../../../views/explain/quorum.ts';
import { volumeEpoch, type VolumeFacts, type VolumeStep } from './copies.ts';
import { wouldFailOverIfFenced } from './failover.ts';

type Peers = ClusterView['peers'];

export function suspensionSteps(group: VolumeGroup, peers: Peers, facts: VolumeFacts): readonly VolumeStep[] {
  const { view, states } = facts;
  const { node, volumes } = group;
  if (!states.current.has(node)) return []; // S3
  const isSuspended =
    automaticFailoverOf(volumes, view.level) !== undefined &&
    (lacksVoters(group, peers, view) ||
      (isFailoverSuspended(volumes) && !wouldFailOverIfFenced(group, facts))); // S2
  if (volumes.every(({ status }) => (status.failoverSuspended === true) === isSuspended)) return [];
  return [{ kind: 'volume.suspendFailover', volumes: volumes.map(volumeEpoch), isSuspended }];
}

/** S1 */
export function lacksVoters({ node, users }: VolumeGroup, peers: Peers, { level, nodes }: View): boolean {
  const voters = peers.filter(({ voter }) => voter);
  const owner = nodes.get(node);
  if (level < 5 || voters.length >= tolerantVoters || owner === undefined) return false;
  const isOnVoter = voters.some((peer) => runsOn(peer, owner));
  if (!users.some(({ metadata }) => impliedFailoverLabel in metadata.labels))
    return isOnVoter && voters.length > 1;
  return isOnVoter || isSmallCluster({ voters: voters.length, peers: peers.length, nodes: nodes.size });
}
