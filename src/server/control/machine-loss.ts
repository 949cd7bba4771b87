// What the loss of a node's machine would do to the quorum, the shared address and the services that do not move.

import { addressOfUrl, isLoopback, parseAddress } from '../../lib/address.ts';
import { sharedAddressIn } from '../../model/network/shared-address.ts';
import type { Assignment, Node } from '../../model/objects.ts';
import { isReady } from '../../model/services/replica.ts';
import type { ClusterView, LossResponse, PeerView } from '../../protocol/api/api.ts';
import type { PlannedQuorum } from '../../protocol/api/dry-run.ts';
import { absenceOf } from '../../views/kinds/peer.ts';
import type { View } from '../state/view.ts';

/** Without loopback: the members of a development cluster share it, but stand for separate machines. */
const hostsOf = ({ raft, api }: PeerView): readonly string[] =>
  [parseAddress(raft)?.host ?? [], addressOfUrl(api).host].flat().filter((host) => !isLoopback(host));

export const runsOn = (peer: PeerView, { metadata, status }: Node): boolean =>
  peer.id === metadata.name || hostsOf(peer).includes(status.address);

const isHostName = (host: string): boolean => !/^[\d.]+$|:/.test(host);

/** `cluster` is the leader's view. */
export function quorumWithout(node: Node, nodes: readonly Node[], cluster: ClusterView): PlannedQuorum {
  const { need, voters } = cluster.quorum;
  const left = cluster.peers.filter(
    (peer) => peer.voter && absenceOf(peer) === undefined && !runsOn(peer, node),
  );
  const counts = { left: left.length, need, voters };
  if (left.length < need) return { outcome: 'lost', ...counts };
  // Host names are not resolved, so such a peer may run on any node that has no other.
  const mayHaveVoter =
    !cluster.peers.some((peer) => runsOn(peer, node)) &&
    left.some((peer) => hostsOf(peer).some(isHostName) && !nodes.some((one) => runsOn(peer, one)));
  return { outcome: mayHaveVoter && left.length === need ? 'unknown' : 'holds', ...counts };
}

export function addressWithout(node: string, view: View): LossResponse['address'] {
  const shared = sharedAddressIn(view);
  if (shared === undefined) return undefined;
  const { holder = node, standby } = shared.status;
  const { address } = shared.spec;
  if (holder !== node) return { address, outcome: 'stays' };
  return { address, outcome: standby.some((one) => one !== node) ? 'moves' : 'lost' };
}

/** `placement` also has the replicas that would be preempted on other nodes. */
export function servicesWithout(
  node: string,
  view: View,
  { placement, quorum }: Pick<LossResponse, 'placement' | 'quorum'>,
): { readonly continuing: readonly string[]; readonly ending: readonly string[] } {
  const displaced = new Set(placement.map(({ service, index }) => `${service}/${index}`));
  const survives = ({ spec }: Assignment): boolean =>
    spec.node !== node && (quorum?.outcome !== 'lost' || spec.onIsolation !== 'stop');
  const continuing: string[] = [];
  const ending: string[] = [];
  for (const {
    metadata: { name },
  } of view.services.values()) {
    const kept = view
      .assignmentsOfService(name)
      .filter((one) => isReady(one) && !displaced.has(`${name}/${one.spec.index}`));
    if (kept.some(survives)) continuing.push(name);
    else if (kept.length > 0) ending.push(name);
  }
  return { continuing: continuing.sort(), ending: ending.sort() };
}
