// Decides which node probes which port, and words the result. Pure.

import { type Address, apiAddress, isLoopback, parseAddress } from '../../lib/address.ts';
import { groupBy } from '../../lib/group-by.ts';
import type { Node } from '../../model/objects.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import { isPeerDown, nodeOfPeer } from '../alerts/find-machines.ts';
import type { Facts } from '../alerts/finding.ts';
import { portProbeLimits } from './limits.ts';
import type { Blockage } from './schema.ts';

const uses = {
  relay: 'traffic to replicas',
  copies: 'copies of volumes',
  files: 'model files',
  api: 'API',
  raft: 'Raft',
} as const;

/** An agent listens on these only while it has something to serve. */
export type AgentPorts = Readonly<Partial<Record<'copies' | 'files', number | undefined>>>;

export interface PortFacts extends Pick<Facts, 'view' | 'cluster'> {
  readonly agentPorts: ReadonlyMap<string, AgentPorts>;
}

interface Target {
  /** The name of its node, or of a peer that has none. */
  readonly machine: string;
  readonly use: keyof typeof uses;
  readonly address: Address;
  /** Its peer is down, so a refusal need not come from a firewall. */
  readonly mayBeClosed: boolean;
}

export interface Probe {
  readonly from: string;
  readonly target: Target;
  /** The node that gets the condition: that of the target if it has one, or else `from`. */
  readonly subject: string;
}

const nameOf = ({ metadata }: Node): string => metadata.name;

export function planProbes(facts: PortFacts): readonly Probe[] {
  const { view, cluster, agentPorts } = facts;
  const nodes = [...view.nodes.values()]
    .filter(({ status }) => status.state !== 'down')
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const nodesOfPeers = new Set(cluster.peers.map((peer) => nodeOfPeer(facts, peer)));
  const targets = [
    ...nodes.flatMap((node) => targetsOfNode(node, agentPorts.get(nameOf(node)))),
    ...cluster.peers.flatMap((peer) => targetsOfPeer(peer, nodeOfPeer(facts, peer))),
  ];
  return targets
    .filter(({ address }) => !isLoopback(address.host))
    .flatMap((target) => {
      const { machine, use, address } = target;
      const others = nodes
        .filter((node) => node.status.address !== address.host && (use !== 'raft' || nodesOfPeers.has(node)))
        .map(nameOf);
      // Those that follow the machine in the ring of names, which spreads the work evenly.
      return [...others.filter((name) => name > machine), ...others.filter((name) => name < machine)]
        .slice(0, portProbeLimits.probersMax)
        .map((from) => ({ from, target, subject: view.nodes.get(machine) === undefined ? from : machine }));
    });
}

function targetsOfNode({ metadata, status }: Node, agentPorts: AgentPorts | undefined): readonly Target[] {
  const ports = { relay: status.proxy?.port, ...agentPorts };
  return (['relay', 'copies', 'files'] as const).flatMap((use) => {
    const port = ports[use];
    if (port === undefined) return [];
    return { machine: metadata.name, use, address: { host: status.address, port }, mayBeClosed: false };
  });
}

/** None for a machine that may be off. */
function targetsOfPeer(peer: PeerView, node: Node | undefined): readonly Target[] {
  const mayBeClosed = isPeerDown(peer);
  if (node === undefined ? mayBeClosed : node.status.state === 'down') return [];
  const addresses = { api: apiAddress(peer.api), raft: parseAddress(peer.raft) };
  return (['api', 'raft'] as const).flatMap((use) => {
    const address = addresses[use];
    return address === undefined
      ? []
      : { machine: node?.metadata.name ?? peer.id, use, address, mayBeClosed };
  });
}

export const portText = ({ machine, use, address }: Target): string =>
  `port ${address.port} of ${machine} (${address.host}, ${uses[use]})`;

export function blockageOf(failed: readonly Probe[]): Blockage | undefined {
  if (failed.length === 0) return undefined;
  const parts = [...groupBy(failed, ({ target }) => portText(target))].slice(0, portProbeLimits.namedMax).map(
    ([port, probes]) =>
      `${port} is unreachable from ${probes
        .map(({ from }) => from)
        .toSorted()
        .join(', ')}`,
  );
  return {
    reason: failed.some(({ target }) => target.use === 'relay') ? 'RelayBlocked' : 'PortBlocked',
    message: `${parts.join('; ')}. Check the firewalls between them: \`orion doctor --fix\` opens ufw or firewalld on the machine that runs it.`,
  };
}
