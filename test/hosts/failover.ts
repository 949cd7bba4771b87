// Steps that the tests and the benchmark of early failover share.

import type { Event } from '../../src/model/objects.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { echoScript } from '../e2e/services.ts';

export const publishedPort = 3_000;

export async function deployWeb(cluster: Cluster, replicas: number): Promise<void> {
  const more = { ports: [{ name: 'http', publish: publishedPort }] };
  const body = cluster.manifest('web', [{ name: 'web', script: echoScript(), replicas, more }]);
  await cluster.until('the service is accepted', async () => {
    const { api } = await cluster.leader();
    return (
      (await request(`${api}/api/apply`, { method: 'POST', body, security: cluster.security })).status === 202
    );
  });
  await cluster.untilRuns('web', replicas);
}

export const untilSurveyed = (cluster: Cluster): Promise<boolean> =>
  cluster.until('each peer has probed each machine', () =>
    cluster.peers.every((peer) => {
      const lines = peer
        .log()
        .split('\n')
        .filter((line) => line.includes(' to probes'));
      return cluster.agents.every(({ id }) =>
        lines.findLast((line) => line.includes(`"node":"${id}"`))?.includes('node responds'),
      );
    }),
  );

export const untilUnreachable = (cluster: Cluster, node: string): Promise<boolean> =>
  cluster.until(`${node} is declared unreachable`, async () => {
    const events = (await cluster.list<Event>('events')).filter(({ spec }) => spec.regarding.name === node);
    if (events.some(({ spec }) => spec.reason === 'NodeUnreachable')) return true;
    throw new Error(events.map(({ metadata, spec }) => `${metadata.createdAt} ${spec.reason}`).join(', '));
  });
