// A service on three boxes under requests and WebSockets through all of them, while everything happens that may happen to a cluster.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Assignment } from '../../src/model/objects.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { type Authority, newCa } from '../../src/platform/pki/issuing.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';
import { BoxTraffic } from './traffic.ts';

const host = 'shop.test';

/** Answers requests with its version, and messages over WebSockets with the name of its assignment. Both end when it is asked to stop. */
const script = (version: string): string => `
import { createRequire } from 'node:module';
import http from 'node:http';
const { WebSocketServer } = createRequire('${projectRoot}/')('ws');
const server = http.createServer((request, response) => response.end('${version}'));
const sockets = new WebSocketServer({ server });
sockets.on('connection', (socket) => socket.on('message', () => socket.send(process.env.ORION_ASSIGNMENT_ID)));
server.listen(Number(process.env.PORT), '127.0.0.1');
process.on('SIGTERM', () => {
  for (const socket of sockets.clients) socket.close(1001);
  server.close(() => process.exit(0));
  server.closeIdleConnections();
});
`;

/** Writes chain and key of another certificate for {@link host} into the folder of `box`. */
async function writeCertificate(box: Box, authority: Authority): Promise<void> {
  const { publicKey, privateKey } = newKeyPair();
  const chain = await issueHere({
    kind: 'leaf',
    commonName: host,
    names: [host],
    addresses: [],
    isForBrowsers: true,
    fromMs: Date.now() - 3_600_000,
    toMs: Date.now() + 90 * 86_400_000,
    publicKey,
    signingKey: authority.privateKey,
    issuer: authority.certificate,
  });
  writeFileSync(join(box.directory, 'chain.pem'), chain + '\n' + authority.certificate);
  writeFileSync(join(box.directory, 'key.pem'), privateKey);
}

test.skipIf(!canHost)(
  'no request fails and no WebSocket ends but with its replica, whatever happens',
  async () => {
    const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
    onTestFinished(() => hosts.close());
    const { boxes } = hosts;
    const [first] = boxes as [Box];
    const cluster = await startCluster(hosts);
    await cluster.atHighestLevel();
    const orion = async (...args: string[]): Promise<void> => {
      const { exitCode, stdout, stderr } = await first.orion(...args);
      if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}${stdout}`);
    };
    await orion('context', 'add', 'home', boxes.map(({ address }) => `http://${address}:6060`).join(','));
    await orion('cluster', 'lock');
    await orion('cluster', 'lock', '--finish');
    cluster.security = new CredentialFile(cluster.peer(first.name).dataDir).current;

    const authority = await newCa({ domain: host }, Date.now(), issueHere);
    const setCertificate = async (): Promise<void> => {
      await writeCertificate(first, authority);
      await orion('cert', 'set', 'shop', '--chain', 'chain.pem', '--key', 'key.pem');
    };
    const apply = async (version: string): Promise<void> => {
      const more = { ports: [{ name: 'http', publish: 3_000 }], rollout: { healthySeconds: 1 } };
      const manifest = cluster.manifest('shop', [
        { name: 'web', script: script(version), replicas: 3, more, env: { VERSION: version } },
      ]);
      const { spec } = manifest as { spec: object };
      const routes = [{ host, service: 'web', tls: 'shop' }];
      writeFileSync(
        join(first.directory, 'shop.json'),
        JSON.stringify({ ...manifest, spec: { ...spec, routes } }),
      );
      await orion('apply', '-f', 'shop.json', '--wait');
    };
    await setCertificate();
    await apply('v1');

    const urls = boxes.flatMap(({ address }) => [`http://${address}:3000/`, `https://${address}/`]);
    const traffic = new BoxTraffic(first, { urls, host, ca: authority.certificate });
    const goesOn = async (): Promise<void> => {
      const { answered } = traffic.seen;
      await cluster.until(
        'all clients go on',
        () => traffic.seen.answered > answered + 50 && traffic.seen.open === urls.length,
      );
    };
    await goesOn();
    await setCertificate(); // Each WebSocket shows it once its replica is replaced.
    await apply('v2');
    await goesOn();
    await orion('scale', 'web', '5');
    const leader = await cluster.leader();
    await leader.kill();
    leader.start();
    await goesOn();
    const agent = cluster.agents[1]!;
    await agent.kill();
    await goesOn();
    agent.start();
    await cluster.ready();
    await orion('node', 'drain', 'pi-3', '--wait');
    await orion('node', 'uncordon', 'pi-3');
    await orion('scale', 'web', '2');
    await goesOn();
    const seen = await traffic.stop();
    expect(seen.failures).toEqual([]);
    expect(seen.answers.toSorted()).toEqual(['v1', 'v2']);
    expect(seen.certificates).toHaveLength(2);
    const left = new Set(
      (await cluster.list<Assignment>('assignments')).map(({ metadata }) => metadata.name),
    );
    expect(seen.closed.filter((replica) => left.has(replica) || replica === '')).toEqual([]);
    expect(seen.closed.length).toBeGreaterThan(0);
    process.stdout.write(`${seen.answered} requests were answered, none failed\n`);
  },
);
