// The clusters that `--cluster` can name: the hub and its members.

import type { OrionClient } from '../../client/index.ts';
import { OrionError } from '../../lib/errors.ts';
import { listClusters, type NamedCluster } from '../../views/federation/clusters.ts';
import { didYouMean } from '../../views/nearest.ts';

/** The clusters of a comma-separated list, in its order. Throws `USAGE` if one is unknown. */
export async function findClusters(hub: OrionClient, list: string): Promise<readonly NamedCluster[]> {
  const clusters = await listClusters(hub);
  const names = clusters.map(({ name }) => name);
  return [...new Set(list.split(',').map((name) => name.trim()))].map((name) => {
    const found = clusters.findLast((one) => one.name === name);
    if (found !== undefined) return found;
    const meant = didYouMean(name, names) || '.';
    throw new OrionError('USAGE', `unknown cluster "${name}"${meant} Clusters: ${names.join(', ')}`);
  });
}
