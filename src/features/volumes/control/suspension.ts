// Suspends the automatic failover of a group while the cluster is too small for it, because its fence would
// then stop the app for nothing. The controller proposes the result of `suspensionSteps`, and
// ../apply-fence.ts then removes or restores the fence. Pure.
//
// - A suspension needs fewer than three voters. A failover that protection has implied is then suspended on
//   a voter's machine, whose loss ends the quorum, and on every machine of a small cluster, where the loss of
//   a voter would stop the app. A failover that a user has written is suspended only on one of two voters:
//   the only voter cannot be cut off from itself, and its fence still serves a failover from a failed disk.
// - A suspension ends only once a failover would succeed, because the setting was made without knowledge of
//   the later machines.
// - Nothing changes while the owner is away. It cannot hear of it, so the leases in the log must stay those
//   that it has.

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
  if (!states.current.has(node)) return [];
  const isSuspended =
    automaticFailoverOf(volumes) !== undefined &&
    (lacksVoters(group, peers, view) ||
      (isFailoverSuspended(volumes) && !wouldFailOverIfFenced(group, facts)));
  if (volumes.every(({ status }) => (status.failoverSuspended === true) === isSuspended)) return [];
  return [{ kind: 'volume.suspendFailover', volumes: volumes.map(volumeEpoch), isSuspended }];
}

/** Whether the cluster has too few voters for an automatic failover of this group. */
export function lacksVoters({ node, users }: VolumeGroup, peers: Peers, { nodes }: View): boolean {
  const voters = peers.filter(({ voter }) => voter);
  const owner = nodes.get(node);
  if (voters.length >= tolerantVoters || owner === undefined) return false;
  const isOnVoter = voters.some((peer) => runsOn(peer, owner));
  if (!users.some(({ metadata }) => impliedFailoverLabel in metadata.labels))
    return isOnVoter && voters.length > 1;
  return isOnVoter || isSmallCluster({ voters: voters.length, peers: peers.length, nodes: nodes.size });
}
