// A cluster as docs/guides/install.md describes it, on boxes of a test network: a peer and an agent in each.
// Peers and nodes have the names of their boxes.

import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeAgent } from '../e2e/agent.ts';
import { Cluster } from '../e2e/cluster.ts';
import { equip } from '../e2e/locked.ts';
import { configOf, makePeer } from '../e2e/peer.ts';
import type { Box } from './box.ts';
import type { Hosts } from './hosts.ts';

const ports = [6060, 7060];

interface Layout {
  readonly name?: string;
  readonly isSecure?: boolean;
  /** Called before the programs start. */
  readonly prepare?: (cluster: Cluster) => void;
  /** The boxes with a peer, and those with an agent. Default: all. */
  readonly peers?: readonly Box[];
  readonly nodes?: readonly Box[];
  /** For the agent of a box, each as NAME=VALUE. */
  readonly variablesOf?: (box: Box) => readonly string[];
  readonly labelsOf?: (box: Box) => Readonly<Record<string, string>>;
}

/**
 * Resolves once every peer and every node is ready. `hosts.close` ends it. `peer.api` is the URL by which this process
 * reaches a peer, also one that is cut off; clients that look for further peers themselves must run in a box.
 */
export async function startCluster(hosts: Hosts, layout: Layout = {}): Promise<Cluster> {
  const directory = mkdtempSync(join(hosts.directory, 'cluster-'));
  const agentsFolder = join(directory, 'agents');
  for (const one of [directory, agentsFolder]) mkdirSync(join(one, 'logs'), { recursive: true });
  const peers = (layout.peers ?? hosts.boxes).map(({ name: id, address: host, prefix }) =>
    makePeer({ directory, id, ports, join: [], host, prefix }),
  );
  const cluster = new Cluster(directory, peers);
  writeFileSync(cluster.configFile, configOf(peers, layout));
  const urls = cluster.peerUrls();
  for (const box of layout.nodes ?? hosts.boxes) {
    const agent = makeAgent({
      directory: agentsFolder,
      id: box.name,
      peers: urls,
      labels: layout.labelsOf?.(box) ?? {},
      insecure: layout.isSecure !== true,
      prefix: [...box.prefix, ...(layout.variablesOf?.(box) ?? [])],
    });
    cluster.agents.push(agent);
    box.install(agent);
  }
  if (layout.isSecure === true) await equip(cluster);
  for (const peer of peers) {
    const box = hosts.box(peer.id);
    box.install(peer);
    Object.assign(peer, { api: await box.reach(peer.api) });
  }
  layout.prepare?.(cluster);
  await cluster.startAll();
  return cluster;
}
