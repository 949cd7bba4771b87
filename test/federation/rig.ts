// Two secure clusters on loopback: a hub, and its member `cabin`.

import type { ClusterInvitation, Cluster as Member, Hub } from '../../src/features/federation/schema.ts';
import type { Cluster, ClusterOptions } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';

export interface Site {
  readonly cluster: Cluster;
  /** Of the admin `ann`. */
  readonly token: string;
  readonly ca: string;
}

export async function startSite(options: ClusterOptions): Promise<Site> {
  const { cluster, signer } = await startLocked({ peers: 1, ...options });
  await cluster.atHighestLevel();
  return { cluster, token: await tokenFor(cluster, 'ann'), ca: signer.certificate };
}

async function create<T>(cluster: Cluster, path: string, body: object): Promise<T> {
  const options = { method: 'POST', security: cluster.security, body, timeoutMs: 60_000 };
  const response = await request<T>((await cluster.leader()).api + path, options);
  if (response.status !== 201) throw new Error(`POST ${path}: ${JSON.stringify(response.body)}`);
  return response.body;
}

/** Resolves once the link is up. */
export async function federate(
  hub: Cluster,
  member: Cluster,
  allow: Hub['spec']['allow'] = 'developer',
  name = 'cabin',
): Promise<void> {
  const { token } = await create<ClusterInvitation>(hub, '/api/clusters', { name });
  await create(member, '/api/hubs', { token, allow });
  await hub.until(
    `${name} is connected`,
    async () => (await hub.get<Member>(`/api/clusters/${name}`)).body.status.state === 'connected',
  );
}
