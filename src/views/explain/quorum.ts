// Whether the cluster keeps its quorum without a machine.

import { addressOfUrl, isLoopback, parseAddress } from '../../lib/address.ts';
import type { Node } from '../../model/objects.ts';
import { isInMaintenance } from '../../model/scheduling/node.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { tolerantVoters } from '../../model/small-cluster.ts';
import type { ClusterView, PeerView } from '../../protocol/api/api.ts';
import type { PlannedQuorum } from '../../protocol/api/dry-run.ts';
import { absenceOf } from '../kinds/peer.ts';
import { type Span, span } from '../model/cells.ts';
import { plural } from '../model/wording.ts';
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

/**
 * Why the machine of `node` must stay on, if the quorum needs it. A drain precedes a shutdown, so other drained machines do not count.
 * `cluster` is the leader's view. The caller ends the last sentence with its way to force the drain.
 */
export function drainRefusal(node: Node, nodes: readonly Node[], cluster: ClusterView): string | undefined {
  const voters = cluster.peers.filter(({ voter }) => voter);
  const others = voters.filter((peer) => !runsOn(peer, node));
  const hasVote = voters.some((peer) => runsOn(peer, node) && absenceOf(peer) === undefined);
  if (!hasVote || (others.length === 0 && nodes.length === 1)) return undefined;
  const missing = others.flatMap((peer) => {
    if (absenceOf(peer) !== undefined) return `${peer.id} is down`;
    if (cluster.alarms.some((one) => one.peer === peer.id && one.kind === 'corruption'))
      return `${peer.id} has lost log entries`;
    return nodes.some((one) => runsOn(peer, one) && isInMaintenance(one)) ? `${peer.id} is drained` : [];
  });
  if (others.length - missing.length >= cluster.quorum.need) return undefined;
  const name = nameOf(node);
  const [cause, fix] =
    missing.length > 0
      ? [missing.join(', and '), 'Fix that first']
      : [`the cluster has ${plural(voters.length, 'voter')}`, 'Add machines or a witness first'];
  return (
    `The quorum needs ${name}, because ${cause}. While ${name} is off, nothing can be changed, and apps with automatic failover stop ` +
    `on all machines. ${fix}`
  );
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
