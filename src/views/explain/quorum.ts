// Whether the cluster keeps its quorum without a machine.

import { addressOfUrl, isLoopback, parseAddress } from '../../lib/address.ts';
import type { Node } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { tolerantVoters } from '../../model/small-cluster.ts';
import type { ClusterView, PeerView } from '../../protocol/api/api.ts';
import type { PlannedQuorum } from '../../protocol/api/dry-run.ts';
import { absenceOf } from '../kinds/peer.ts';
import { type Span, span } from '../model/cells.ts';
import { namesText } from './loss.ts';

/** What automatic failover costs. `whoStops` is a subject with its verb. */
export const fencingText = (whoStops: string): string =>
  `without a quorum, such as while two of three machines are off, ${whoStops} so as never to run twice. \`failover: { fence: false }\` in x-orion keeps an app running`;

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

/** Whether the cluster can lose any one machine now. Its tone is `good` only if it can. A small cluster is no fault. */
export function toleranceOf(cluster: ClusterView, nodes: readonly Node[]): Span {
  const { have, need, voters } = cluster.quorum;
  if (cluster.leader === null || have === null) return span('No leader: nothing can fail over', 'bad');
  if (have < need) return span('No quorum: nothing can fail over', 'bad');
  const risk = riskOf(cluster, nodes);
  if (risk === undefined && have > need) return span('Can lose a machine', 'good');
  const unready = nodes.filter(({ status }) => status.state !== 'ready');
  const absent = cluster.peers.filter(
    (peer) => peer.voter && absenceOf(peer) !== undefined && !unready.some((node) => runsOn(peer, node)),
  );
  const lost = [...unready.map(nameOf), ...absent.map(({ id }) => id)];
  if (lost.length > 0)
    return span(
      `Cannot lose another machine: ${namesText(lost)} ${lost.length > 1 ? 'are' : 'is'} down`,
      'bad',
    );
  if (risk === undefined || have < voters) return span('Cannot lose another machine', 'warn');
  return span(`Cannot lose ${risk}`, voters < tolerantVoters ? 'plain' : 'warn');
}

const nameOf = ({ metadata }: Node): string => metadata.name;

/** Completes "Cannot lose". Undefined if the cluster can spare any machine. */
function riskOf(cluster: ClusterView, nodes: readonly Node[]): string | undefined {
  const voters = cluster.peers.filter(({ voter }) => voter);
  if (voters.length === 1)
    return nodes.length <= 1 && cluster.peers.length === 1
      ? 'a machine: there is only one'
      : `${voters[0]?.id}, the only voter`;
  if (voters.length < tolerantVoters) return 'a machine without a third voter';
  const vital = nodes.filter((node) => quorumWithout(node, nodes, cluster).outcome === 'lost');
  if (vital.length > 0) return `${namesText(vital.map(nameOf))}: too few voters would be left`;
  const [worker, ...others] = workersOf(nodes).filter(({ status }) => status.state === 'ready');
  return worker !== undefined && others.length === 0
    ? `${nameOf(worker)}: no other node runs apps`
    : undefined;
}
