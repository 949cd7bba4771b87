// Lists the clusters of a federation.

import type { OrionClient } from '../../client/client.ts';
import type { Cluster } from '../../features/federation/schema.ts';

export interface NamedCluster {
  readonly name: string;
  /** The client's option `cluster`: undefined for the hub. */
  readonly member: string | undefined;
  readonly link: Cluster | undefined;
}

/** The hub, then its members. The read is stale, so that it works without a quorum. */
export async function listClusters(hub: OrionClient): Promise<readonly NamedCluster[]> {
  const { name } = await hub.cluster();
  const { items } = await hub.listAll('clusters', { consistency: 'stale' });
  return [
    { name, member: undefined, link: undefined },
    ...items.map((link) => ({ name: link.metadata.name, member: link.metadata.name, link })),
  ];
}
