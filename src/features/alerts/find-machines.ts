// Finds nodes and peers that are down, with everything that they took down, and a quorum at risk.

import { parseAddress } from '../../lib/address.ts';
import { jobNameOf } from '../../model/jobs/jobs.ts';
import type { Node } from '../../model/objects.ts';
import { isInMaintenance } from '../../model/scheduling/node.ts';
import { conditionOf } from '../../model/services/progress.ts';
import { isEnded } from '../../model/services/replica.ts';
import { isTakenOver, returnHint } from '../../model/taken-over.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import { lists } from './causes.ts';
import { type Facts, openIncident, type Problem } from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';

const quorumObject = 'cluster/quorum';

export const isPeerDown = ({ lastContactMs }: PeerView): boolean =>
  lastContactMs === null || lastContactMs > alertLimits.peerSilentMs;

export function findMachines(facts: Facts): readonly Problem[] {
  const risk = quorumRisk(facts);
  const nodes = [...facts.view.nodes.values()].filter(({ status }) => status.state !== 'ready');
  // A drain silences the alerts of its machine, so those must not stand for the one about the quorum.
  const riskOn = (node: Node | undefined): Problem | undefined => (isInMaintenance(node) ? undefined : risk);
  return [
    ...nodes.map((node) => nodeDown(facts, node, riskOn(node))),
    ...facts.cluster.peers
      .filter(isPeerDown)
      .map((peer) => peerDown(facts, peer, riskOn(nodeOfPeer(facts, peer)))),
    ...(risk === undefined ? [] : [risk]),
  ];
}

/** A single peer is a deliberate choice. Two are usually a step on the way to three. */
function quorumRisk({ cluster }: Facts): Problem | undefined {
  const voters = cluster.peers.filter(({ voter }) => voter);
  const up = voters.filter((peer) => !isPeerDown(peer)).length;
  if (voters.length < 2 || (up - 1) * 2 > voters.length) return undefined;
  return {
    kind: 'problem',
    alert: 'quorum-at-risk',
    subject: '',
    object: quorumObject,
    needsMachine: true,
    severity: 'critical',
    summary: `${up} of ${voters.length} peers are up: one more loss ends the quorum.`,
    forMs: up === voters.length ? builtInDelayMs.planned : builtInDelayMs.peer,
  };
}

/** The list of a firing incident only shrinks: an object that fails later was not in its message, and gets its own alert. */
function mayList({ view }: Facts, alert: string, subject: string): (object: string) => boolean {
  const incident = openIncident(view, alert, subject);
  return (object) => incident?.state !== 'firing' || lists(incident.affected, object);
}

function nodeDown(facts: Facts, node: Node, risk: Problem | undefined): Problem {
  const { name } = node.metadata;
  const isListed = mayList(facts, 'node-down', name);
  const peer = facts.cluster.peers.find(
    (one) => isPeerDown(one) && nodeOfPeer(facts, one) === node && isListed(`peer/${one.id}`),
  );
  const quorum = peer?.voter === true && isListed(quorumObject) ? risk : undefined;
  const workloads = new Set(workloadsOf(facts, name).filter(isListed));
  const sorted = [...workloads].toSorted();
  const lost = [
    ...(peer ? [`peer/${peer.id}`] : []),
    // A long list is cut, so the most important come first.
    ...['service/', 'volume/', 'job/', 'copy/'].flatMap((kind) =>
      sorted.filter((one) => one.startsWith(kind)),
    ),
  ];
  const takeover = isTakenOver(node) ? `A takeover has left it behind: ${returnHint(name)}.` : undefined;
  return {
    kind: 'problem',
    alert: 'node-down',
    subject: name,
    node: name,
    severity: 'critical',
    summary: sentences(`Node ${name} is down.`, quorum?.summary, affectedText(lost), takeover),
    affected: [...(quorum ? [quorumObject] : []), ...lost].slice(0, alertLimits.affectedMax),
    forMs: node.status.state === 'down' ? delayOf(facts, name, builtInDelayMs.node) : Infinity,
  };
}

function peerDown(facts: Facts, peer: PeerView, risk: Problem | undefined): Problem {
  const { id, voter } = peer;
  const quorum = voter && mayList(facts, 'peer-down', id)(quorumObject) ? risk : undefined;
  return {
    kind: 'problem',
    alert: 'peer-down',
    subject: id,
    object: `peer/${id}`,
    needsMachine: true,
    node: nodeOfPeer(facts, peer)?.metadata.name,
    severity: quorum ? 'critical' : 'warning',
    summary: sentences(`Peer ${id} is down.`, quorum?.summary),
    affected: quorum && [quorumObject],
    forMs: voter ? delayOf(facts, id, builtInDelayMs.peer) : builtInDelayMs.planned,
  };
}

/** The node with its name, or the only one at its address. */
export function nodeOfPeer(
  { view, cluster }: Pick<Facts, 'view' | 'cluster'>,
  peer: PeerView,
): Node | undefined {
  const nodes = [...view.nodes.values()].filter(({ status }) => status.address === hostOf(peer));
  const peers = cluster.peers.filter((one) => hostOf(one) === hostOf(peer));
  return view.nodes.get(peer.id) ?? (nodes.length === 1 && peers.length === 1 ? nodes[0] : undefined);
}

const hostOf = ({ raft }: PeerView): string | undefined => parseAddress(raft)?.host;

function workloadsOf(facts: Facts, node: string): readonly string[] {
  const { state, affected = [] } = openIncident(facts.view, 'node-down', node) ?? {};
  const present = objectsOn(facts, node);
  // Replaced replicas and volumes that have failed over no longer name the node, so the pending incident collects them for its message.
  if (state !== 'firing') return [...affected.filter((one) => !one.startsWith('copy/')), ...present];
  return [...affected, ...present].filter((object) => {
    const [kind, name = ''] = object.split('/');
    if (kind !== 'service') return present.includes(object);
    const service = facts.view.services.get(name);
    return service !== undefined && conditionOf(service, 'Available')?.reason === 'ReplicasMissing';
  });
}

function objectsOn({ view }: Facts, node: string): readonly string[] {
  const volumes = [...view.table('volume').values()];
  const owned = volumes.filter(({ status }) => status.node === node);
  const held = volumes.filter(({ status }) => status.holders?.includes(node));
  const programs = [
    ...view.assignmentsOfNode(node).flatMap((one) => (isEnded(one) ? [] : one.spec.service)),
    ...owned.flatMap(({ status }) => status.usedBy),
  ];
  return [
    ...programs.map((name) => (jobNameOf(name) === undefined ? `service/${name}` : name)),
    ...owned.map(({ metadata }) => `volume/${metadata.name}`),
    ...held.map(({ metadata }) => `copy/${metadata.name}`),
  ];
}

function delayOf({ view }: Facts, machine: string, usualMs: number): number {
  const [upgrade] = view.table('upgrade').values();
  const isSwitching = upgrade?.status.state === 'switching' && upgrade.status.current?.name === machine;
  return isSwitching ? builtInDelayMs.planned : usualMs;
}

function affectedText(objects: readonly string[]): string | undefined {
  if (objects.length === 0) return undefined;
  const named = objects
    .slice(0, alertLimits.namedMax)
    .map((one) => one.replace('copy/', 'the copy of volume/').replace('/', ' '));
  const others = objects.length - named.length;
  return `Affected: ${named.join(', ')}${others > 0 ? ` and ${others} more` : ''}.`;
}

const sentences = (...parts: readonly (string | undefined)[]): string => parts.filter(Boolean).join(' ');
