// Probes the peers of the cluster with the credentials of this machine's agent.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { textOf } from '../../lib/http.ts';
import type { Takeover } from '../../model/takeover.ts';
import { nodeHttp } from '../../platform/net/node-http.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { compareTakeovers } from '../../platform/pki/takeover-call.ts';
import { rememberedPeersSchema } from '../../protocol/agent/agent-directory.ts';
import { agentDirectory, type InstalledMachine } from './machine.ts';

const responseMs = 3_000;

export interface Neighbour {
  readonly url: string;
  /** The peer's clock minus the local one; undefined if it did not respond. */
  readonly aheadMs: number | undefined;
  /** Why it did not respond. */
  readonly problem: string;
}

export const askNeighbours = (machine: InstalledMachine, directory: string): Promise<readonly Neighbour[]> =>
  Promise.all(peersKnownTo(machine, directory).map((url) => ask(url, directory)));

/** Whether the peer of this machine is running. */
export async function isPeerHere(
  { role, peers: [own = ''] }: InstalledMachine,
  directory: string,
): Promise<boolean> {
  return role !== 'agent' && (await ask(own, directory)).aheadMs !== undefined;
}

/** Throws NO_LEADER while this machine's peer is not ready, or the connection's error. */
export async function assertReady({ peers: [own = ''] }: InstalledMachine, directory: string): Promise<void> {
  const { status, text } = await get(own, '/readyz', directory);
  if (status !== 200) throw new OrionError('NO_LEADER', text);
}

export type PeerState = 'ready' | 'leaderless' | 'silent';

export const stateOfPeer = (url: string, directory: string): Promise<PeerState> =>
  get(url, '/readyz', directory).then(
    ({ status }) => (status === 200 ? 'ready' : 'leaderless'),
    () => 'silent',
  );

/** The takeover to which the peer of this machine has given way, if it runs. */
export async function takeoverGivenWayTo(
  { role, peers: [own = ''] }: InstalledMachine,
  directory: string,
): Promise<Takeover | undefined> {
  if (role === 'agent') return undefined;
  const { current: security } = new CredentialFile(agentDirectory(directory));
  const reply = await compareTakeovers(own, { security });
  return reply?.hasGivenWay === true ? reply.signed?.takeover : undefined;
}

/** Throws CONFLICT if the cluster has a quorum, or enough running peers for one. A recovery would split it. */
export async function assertQuorumLost(machine: InstalledMachine, directory: string): Promise<void> {
  const urls = peersKnownTo(machine, directory);
  const states = await Promise.all(urls.map((url) => stateOfPeer(url, directory)));
  const ready = urls[states.indexOf('ready')];
  if (ready !== undefined) {
    const hint = 'to bring a machine back, run the line of `orion cluster invite` on it';
    throw new OrionError('CONFLICT', `the cluster still has a quorum (${ready} is ready): ${hint}`);
  }
  const others = urls.filter((url, at) => url !== machine.peers[0] && states[at] !== 'silent');
  if (others.length === 0 || (others.length + 1) * 2 <= urls.length) return;
  const hint = 'see `orion cluster status` while all of them run. To recover anyway, stop the others first';
  throw new OrionError('CONFLICT', `this peer can form a quorum with ${others.join(', ')}: ${hint}`);
}

async function get(
  target: string,
  path: string,
  directory: string,
): Promise<{ readonly status: number; readonly date: string; readonly text: string }> {
  const { current: security } = new CredentialFile(agentDirectory(directory));
  const request = { path, signal: AbortSignal.timeout(responseMs) };
  const { status, headers, body } = await nodeHttp.stream({ target, security }, request);
  return { status, date: String(headers['date']), text: await textOf(body) };
}

async function ask(url: string, directory: string): Promise<Neighbour> {
  try {
    const { date } = await get(url, '/livez', directory);
    // The header has whole seconds, cut off.
    const aheadMs = Date.parse(date) + 500 - Date.now();
    return {
      url,
      aheadMs: Number.isNaN(aheadMs) ? undefined : aheadMs,
      problem: 'its response has no Date header',
    };
  } catch (error) {
    return { url, aheadMs: undefined, problem: messageOf(error) };
  }
}

/** The peer URLs that the agent last saw, else those from setup. */
function peersKnownTo({ peers }: InstalledMachine, directory: string): readonly string[] {
  try {
    const text = readFileSync(join(agentDirectory(directory), 'peers.json'), 'utf8');
    const known = rememberedPeersSchema.parse(JSON.parse(text)).peers;
    return known.length > 0 ? known : peers;
  } catch {
    return peers; // The file is absent or damaged.
  }
}
