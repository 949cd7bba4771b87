// Boxes of a cluster that get other addresses, as DHCP gives them.

import type { Node } from '../../src/model/objects.ts';
import type { Cluster } from '../e2e/cluster.ts';
import type { Box } from './box.ts';
import type { Hosts } from './hosts.ts';

/** Gives the box another address, at which this process asks its peer from now on. */
export async function readdress(cluster: Cluster, box: Box, address: string): Promise<void> {
  box.readdress(address);
  Object.assign(cluster.peer(box.name), { api: await box.reach(`http://${address}:6060`) });
}

/** Resolves once every peer and every node is ready, and all peers and nodes are known by the addresses of their boxes. */
export async function untilFound({ boxes }: Hosts, cluster: Cluster): Promise<void> {
  await cluster.ready();
  const expected = boxes.map(({ name, address }) => `${name} http://${address}:6060 ${address}:7060`);
  for (const peer of cluster.peers) {
    await cluster.until(`${peer.id} knows all addresses`, async () => {
      const { peers } = await cluster.clusterView(peer);
      const shown = peers.map(({ id, api, raft }) => `${id} ${api} ${raft}`);
      if (shown.join() === expected.join()) return true;
      throw new Error(shown.join(', '));
    });
  }
  await cluster.until('the nodes have the addresses of their boxes', async () => {
    const nodes = await cluster.list<Node>('nodes');
    const shown = nodes.map(({ status }) => status.address).join();
    if (shown === boxes.map(({ address }) => address).join()) return true;
    throw new Error(shown);
  });
}
