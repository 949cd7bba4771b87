// A locked cluster of three boxes: everybody works over TLS, and callers that belong to none of them are refused.

import { X509Certificate } from 'node:crypto';
import { lookup } from 'node:dns';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { ProxyCredentials } from '../../agent/network/proxy-credentials.ts';
import { OrionClient } from '../../src/client/index.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { announcedCapabilities, capabilitiesHeader } from '../../src/model/capabilities.ts';
import { openWebSocket } from '../../src/platform/net/peer-sockets.ts';
import { CredentialFile, type Credentials } from '../../src/platform/pki/credentials.ts';
import { fingerprintOf } from '../../src/platform/pki/trust.ts';
import { testCluster } from '../security/test-cluster.ts';
import { request } from './http.ts';
import { startLocked, tokenFor } from './locked.ts';
import type { Program } from './program.ts';

test('three peers and their agents work over TLS alone, also after the leader was killed', async () => {
  const { cluster, signer } = await startLocked({ peers: 3, agents: 2 });
  onTestFinished(() => cluster.stop());
  const token = await tokenFor(cluster, 'tests');
  const peers = cluster.peerUrls();
  const byHash = new OrionClient({
    peers,
    ca: fingerprintOf(new X509Certificate(signer.certificate)),
    token,
  });
  const script = "console.log('hello'); setInterval(() => {}, 1000);";
  const manifest = JSON.stringify(cluster.manifest('locked', [{ name: 'web', script, replicas: 2 }]));
  await byHash.apply(manifest, { format: 'json' });
  await cluster.untilRuns('web', 2);
  const lines: string[] = [];
  for await (const { line } of byHash.logs('web')) lines.push(line);
  expect(lines).toEqual(['hello', 'hello']);

  const leader = await cluster.leader();
  await leader.kill();
  const byCertificate = new OrionClient({ peers, ca: signer.certificate, token });
  await byCertificate.scale('web', 3);
  await cluster.untilRuns('web', 3);
});

test('strangers, foreign certificates and agents that act for others are refused', async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 2 });
  onTestFinished(() => cluster.stop());
  const api = cluster.peerUrls()[0] ?? '';
  expect(await request(`${api}/api/services`)).toMatchObject({ status: 403, body: { code: 'LOCKED' } });
  const anybody = { peers: [api], ca: signer.certificate };
  const stranger = new OrionClient(anybody);
  // Refusals come later and later, and still name their cause.
  for (let tries = 0; tries < 10; tries += 1)
    await expect(stranger.list('services')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  const elsewhere = await testCluster(signer.domain);
  const misled = new OrionClient({ peers: [api], ca: elsewhere.authority.certificate });
  await expect(misled.list('services')).rejects.toThrow(/not signed by the authority/);

  /** What a peer says to an agent that says that it is `node`. */
  const greet = (node: string, security?: Credentials): Promise<string> =>
    new Promise((resolve) => {
      const socket =
        security === undefined
          ? new WebSocket(`${api.replace('http', 'ws')}/ws`)
          : openWebSocket({ target: api, security }, '/ws', {
              lookup,
              headers: { [capabilitiesHeader]: announcedCapabilities },
            });
      socket.on('error', (error) => resolve(messageOf(error)));
      socket.on('message', (data: Buffer) => resolve(data.toString()));
      socket.on('close', (code) => resolve(`closed without a word: ${code}`));
      socket.on('open', () => {
        const runtimes = ['node'];
        const capacity = { cpu: 1, memory: 1_000_000 };
        const about = { agentId: 'a'.repeat(32), name: node, address: '127.0.0.1', labels: {}, running: [] };
        socket.send(
          JSON.stringify({ type: 'hello', protocol: 1, nodeId: node, ...about, capacity, runtimes }),
        );
      });
    });
  const own = new CredentialFile(cluster.agents[0]?.dataDir ?? '').current;
  expect(await greet('node-2', own)).toMatch(/certificate is that of node \\"node-1\\"/);
  expect(await greet('node-2')).toMatch(/403/);
  const foreign = await elsewhere.credentialsOf({ role: 'agent', name: 'node-2' });
  const misledAgent = { ...foreign, authorities: [signer.certificate] };
  expect(await greet('node-2', misledAgent)).toMatch(/401/);
  const { dataDir = '' } = cluster.agents[0] ?? {};
  const proxy = await cluster.until(
    'the proxy has a certificate',
    () => new ProxyCredentials(dataDir, { current: own }, () => {}).current,
  );
  expect(await greet('node-1', own && { ...own, ...proxy })).toMatch(/401/);
});

test('a removed node stops its replicas before they are replaced, also if it learns of that later', async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 3 });
  onTestFinished(() => cluster.stop());
  const token = await tokenFor(cluster, 'tests');
  const client = new OrionClient({ peers: cluster.peerUrls(), ca: signer.certificate, token });
  const services = [{ name: 'web', script: 'setInterval(() => {}, 1000);', replicas: 3 }];
  await client.apply(JSON.stringify(cluster.manifest('shop', services)), { format: 'json' });
  await cluster.untilRuns('web', 3);
  const [staying, connected, away] = cluster.agents as [Program, Program, Program];
  await away.kill();
  for (const { id } of [connected, away]) await client.delete('nodes', id, { force: true });
  await cluster.until('the connected one has stopped', () => cluster.servicePids(connected).length === 0);
  expect([staying, away].map((agent) => cluster.servicePids(agent).length > 0)).toEqual([true, true]);
  away.start();
  await cluster.until('the other one has stopped', () => cluster.servicePids(away).length === 0);
  await cluster.until('all replicas run on the last node', async () => {
    const running = await cluster.running('web');
    return running.filter(({ spec }) => spec.node === staying.id).length === 3;
  });
  expect((await client.listAll('nodes')).items.map(({ metadata }) => metadata.name)).toEqual([staying.id]);
});
