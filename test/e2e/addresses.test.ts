// Peers that return with other addresses: the cluster and its agents find them, also as leaders.

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { configFileOf, configOf, type Peer } from './peer.ts';
import { freePorts } from './ports.ts';
import { echoScript } from './services.ts';

let cluster: Cluster;

/** Restarts it with other ports. Only its own cluster.toml has them. */
async function move(peer: Peer): Promise<void> {
  await peer.kill('SIGTERM');
  const [api, raft] = await freePorts(2);
  Object.assign(peer, { api: `http://127.0.0.1:${api}`, raft: `127.0.0.1:${raft}` });
  const file = configFileOf(cluster.directory, peer.id);
  writeFileSync(file, configOf(cluster.peers));
  const args = peer.args.map((arg, i) => (peer.args[i - 1] === '--config' ? file : arg));
  Object.assign(peer, { args });
  peer.start();
}

/** Resolves once every peer shows each peer where it is. */
async function untilFound(): Promise<void> {
  const expected = cluster.peers.map(({ id, api, raft }) => ({ id, api, raft }));
  for (const peer of cluster.peers) {
    await cluster.until(`${peer.id} knows all addresses`, async () => {
      const { peers } = await cluster.clusterView(peer);
      const shown = peers.map(({ id, api, raft }) => ({ id, api, raft }));
      if (JSON.stringify(shown) === JSON.stringify(expected)) return true;
      throw new Error(JSON.stringify(shown));
    });
  }
}

test('a peer with other addresses is found by all others, leads, and keeps the agents', async () => {
  cluster = await Cluster.start({ peers: 3, agents: 1 });
  onTestFinished(() => cluster.stop());
  for (const peer of [cluster.peer('peer-3'), cluster.peer('peer-1')]) {
    await move(peer);
    await cluster.ready();
    await untilFound();

    const { status } = await request(`${peer.api}/api/cluster/transfer`, {
      method: 'POST',
      body: { to: peer.id },
    });
    expect([200, 409]).toContain(status); // it may lead already
    expect((await cluster.leader()).id).toBe(peer.id);
    const manifest = cluster.manifest(peer.id, [
      { name: `on-${peer.id}`, script: echoScript(), ports: ['http'] },
    ]);
    expect((await request(`${peer.api}/api/apply`, { method: 'POST', body: manifest })).status).toBe(202);
    await cluster.untilRuns(`on-${peer.id}`, 1); // the agent has found this leader
  }
});
