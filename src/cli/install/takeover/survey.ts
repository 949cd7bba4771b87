// Finds out which machines are lost, and whether a takeover may begin.
//
// S1. A machine is lost only if nothing on it responds. Its kernel refuses a connection even if orion does not run, and its apps may.
// S2. A machine that responds while its peer does not is no case for a takeover: its peer may return at any time, and its apps still write.
// S3. A machine without a peer that responds is a survivor. It keeps its apps, and its agent finds the new leader.
// S4. Of several surviving peers, one that lacks committed entries of another does not take over.
// S5. A witness has no data and no archives, so it takes over only as the last peer, and only for machines that can run the apps.

import { lookup } from 'node:dns';
import { addressOfUrl, type Address, isLoopback } from '../../../lib/address.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Node } from '../../../model/objects.ts';
import { isWitness, workersOf } from '../../../model/scheduling/witness.ts';
import { probePort } from '../../../platform/net/machine-probe.ts';
import { ownAddresses } from '../../../platform/pki/own-addresses.ts';
import type { LastState } from '../../../protocol/recovery.ts';
import type { PeerState } from '../neighbours.ts';

export interface Probes {
  readonly peer: (url: string) => Promise<PeerState>;
  /** The last entry that a peer knows to be committed; 0 if it does not say. */
  readonly commitIndex: (url: string) => Promise<number>;
  /** Whether the machine of `address` is on. */
  readonly machine: (address: Address) => Promise<boolean>;
}

export interface Survey {
  /** The names of the nodes that are given up. */
  readonly lost: readonly string[];
  /** Other peers that respond. The new cluster begins without them. */
  readonly otherPeers: LastState['peers'];
}

/** For a node without a proxy. A closed port shows as much as an open one. */
const anyPort = 6060;

/** S1. A refusal by this machine's own kernel says nothing about another node that ran here. */
export async function isMachineOn(address: Address): Promise<boolean> {
  const outcome = await probePort(address, lookup);
  const isHere = isLoopback(address.host) || ownAddresses().includes(address.host);
  return outcome === 'open' || (outcome === 'refused' && !isHere);
}

export const hasLeader = (url: string): OrionError =>
  new OrionError(
    'CONFLICT',
    `the cluster has a leader (${url} is ready), so nothing is to take over. For the apps of a lost machine, see \`orion get apps\`. To bring a machine back, run the line of \`orion cluster invite\` on it`,
  );

/** Throws CONFLICT if a takeover must not begin. */
export async function survey(state: LastState, probes: Probes): Promise<Survey> {
  const { id: self, voters } = state.found;
  const others = state.peers.filter(({ id }) => id !== self);
  const names = [...new Set([...others.map(({ id }) => id), ...state.nodes.map(nameOf)])];
  const [peers, machines] = await Promise.all([
    Promise.all(others.map(async (peer) => ({ ...peer, state: await probes.peer(peer.api) }))),
    Promise.all(
      names
        .filter((name) => name !== self)
        .map(async (name) => ({ name, at: await responseOf(addressesOf(name, state), probes) })),
    ),
  ]);
  const ready = peers.find((peer) => peer.state === 'ready');
  if (ready !== undefined) throw hasLeader(ready.api);
  const otherPeers = peers.filter((peer) => peer.state === 'leaderless').map(({ id, api }) => ({ id, api }));
  const isUp = (name: string): boolean => name === self || otherPeers.some(({ id }) => id === name);
  if (state.gaveWayTo === undefined && voters.filter(isUp).length * 2 > voters.length)
    throw hasQuorum(voters.filter(isUp));
  const on = machines.filter(({ name, at }) => at !== undefined || isUp(name));
  const stalled = on.find(({ name }) => !isUp(name) && others.some(({ id }) => id === name)); // S2
  if (stalled !== undefined) {
    throw new OrionError(
      'CONFLICT',
      `${stalled.name} responds at ${stalled.at}, although its peer does not, so its apps may still run. Start orion there, or turn that machine off and repeat this command. If only its peer's data is lost, run \`orion cluster recover\` here`,
    );
  }
  const isLost = (name: string): boolean => name !== self && on.every((one) => one.name !== name); // S3
  const result = { lost: state.nodes.map(nameOf).filter(isLost), otherPeers };
  await assertBestSurvivor(state, result, probes);
  return result;
}

/** Throws if this peer is not the one that should take over (S4, S5). */
async function assertBestSurvivor(
  { found, nodes }: LastState,
  { lost, otherPeers }: Survey,
  probes: Probes,
): Promise<void> {
  const witnesses = new Set(nodes.filter(isWitness).map(nameOf));
  const rivals = otherPeers.filter(({ id }) => !witnesses.has(id));
  if (witnesses.has(found.id)) {
    if (rivals.length === 0 && workersOf(nodes).some((node) => !lost.includes(nameOf(node)))) return;
    const hint =
      rivals[0] === undefined
        ? 'start another machine, and run this command there. If all are lost, run `orion cluster init --restore SHEET` on a new one'
        : `run this command on ${rivals[0].id}`;
    throw new OrionError('CONFLICT', `${found.id} is a witness, and has no data of apps: ${hint}`);
  }
  const indexes = await Promise.all(rivals.map(({ api }) => probes.commitIndex(api)));
  const highest = Math.max(...indexes);
  if (highest <= found.lastIndex) return;
  const best = rivals[indexes.indexOf(highest)]?.id;
  throw new OrionError('CONFLICT', `${best} has later changes than ${found.id}: run this command there`);
}

const nameOf = ({ metadata }: Node): string => metadata.name;

const hasQuorum = (voters: readonly string[]): OrionError =>
  new OrionError(
    'CONFLICT',
    `${voters.join(' and ')} can elect a leader, so nothing is to take over. \`orion cluster status\` shows what is missing while orion runs`,
  );

/** The ports of its peer and its proxy, which a firewall lets through. Nodes on one host share the proxy, so only their peers tell them apart. */
function addressesOf(name: string, { found, peers, nodes }: LastState): readonly Address[] {
  const [status, own] = [name, found.id].map((one) => nodes.find((node) => nameOf(node) === one)?.status);
  const ofPeer = peers.filter(({ id }) => id === name).map(({ api }) => addressOfUrl(api));
  if (status === undefined || (ofPeer.length > 0 && status.address === own?.address)) return ofPeer;
  return [...ofPeer, { host: status.address, port: status.proxy?.port ?? anyPort }];
}

/** The host that responds. */
async function responseOf(addresses: readonly Address[], probes: Probes): Promise<string | undefined> {
  const responses = await Promise.all(addresses.map((address) => probes.machine(address)));
  return addresses[responses.indexOf(true)]?.host;
}
