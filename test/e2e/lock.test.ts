// An open cluster is locked while everybody works on: no request fails, no write is lost, and no service stops.

import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { request } from './http.ts';
import { steadyLoad } from './steady-load.ts';

const web = `
import { createServer } from 'node:http';
createServer((_request, response) => response.end(String(process.pid))).listen(process.env.PORT_HTTP);
`;

interface Opened {
  readonly cluster: Cluster;
  /** `orion cluster ARGS` of a user with contexts of his own. */
  readonly orionCluster: (...args: string[]) => Promise<Outcome>;
  /** Of that user, once he has a token. */
  readonly secureClient: () => Promise<OrionClient>;
}

async function startOpen(options: ClusterOptions): Promise<Opened> {
  const cluster = await Cluster.start(options);
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const env = { XDG_CONFIG_HOME: join(cluster.directory, 'config') };
  await orion(['context', 'add', 'home', cluster.peerUrls().join(',')], env);
  return {
    cluster,
    orionCluster: (...args) => orion(['cluster', ...args], env),
    secureClient: async () => {
      const created = await orion(['token', 'create', '--role', 'admin'], env);
      if (created.exitCode !== 0) throw new Error(created.stderr);
      return new OrionClient({
        peers: cluster.peerUrls(),
        token: created.stdout.trim(),
        ca: caIn(created.stdout),
      });
    },
  };
}

/** SHA-256 of the authority that a token names. */
const caIn = (token: string): string =>
  (JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as { readonly ca: string }).ca;

/** What a port says to plain text before it hangs up. */
const saidTo = (address: string, text: string): Promise<string> =>
  new Promise((resolve) => {
    const [host = '', port] = address.split(':');
    const socket = connect(Number(port), host);
    let said = '';
    socket.on('data', (data: Buffer) => (said += data.toString('latin1')));
    socket.on('error', () => {});
    socket.on('close', () => resolve(said));
    socket.write(text);
  });

const portOf = ({ status }: Assignment): number => Object.values(status.ports ?? {})[0] ?? 0;

test('a cluster is locked under load: nothing fails, and every port refuses plain text afterwards', async () => {
  const { cluster, orionCluster, secureClient } = await startOpen({ peers: 3, agents: 2 });
  const open = new OrionClient({ peers: cluster.peerUrls() });
  const service = { name: 'web', script: web, replicas: 2, ports: ['http'] };
  await open.apply(JSON.stringify(cluster.manifest('lock', [service])), { format: 'json' });
  const replicas = await cluster.untilRuns('web', 2);
  const { term, peers } = await open.cluster();
  expect((await orionCluster('status')).stdout).toContain('\nopen: ');

  const requests = steadyLoad(async (number) => {
    await sleep(10); // a pace, so that the peers get the processor
    const replica = replicas[number % replicas.length];
    const answer = await fetch(`http://127.0.0.1:${replica && portOf(replica)}/`);
    if ((await answer.text()) !== String(replica?.status.pid)) throw new Error('another process answered');
  });
  const writes = steadyLoad(
    async (number) => void (await open.putSetting(`plain-${number}`, String(number))),
  );
  const begun = await orionCluster('lock');
  expect(begun).toMatchObject({ exitCode: 0 });
  expect(begun.stdout).toMatch(/Recovery key: (\w{7}-){7}\w{7}\n[^]*Context home has an admin token/);
  expect((await orionCluster('status')).stdout).toContain('all machines have certificates');
  const plain = await writes.stop();
  expect(plain.failures).toEqual([]);

  const secure = await secureClient();
  const later = steadyLoad(async (number) => void (await secure.putSetting(`tls-${number}`, String(number))));
  expect(await orionCluster('lock', '--finish')).toMatchObject({ exitCode: 0 });
  await cluster.until('every peer refuses plain text', async () => {
    const answers = await Promise.all(cluster.peerUrls().map((url) => request(`${url}/api/services`)));
    return answers.every(({ status }) => status === 403);
  });
  expect((await orionCluster('status')).stdout).toContain('\nlocked: ');
  const tls = await later.stop();
  expect(tls.failures).toEqual([]);
  expect((await requests.stop()).failures).toEqual([]);

  for (const { api, raft } of peers) {
    const { status, body } = await request<{ readonly detail: string }>(`${api}/api/services`);
    expect({ status, body }).toMatchObject({ status: 403, body: { code: 'LOCKED' } });
    expect(JSON.stringify(body)).toContain('orion login');
    expect(await saidTo(raft, 'GET / HTTP/1.1\r\n\r\n')).toContain('This cluster is locked');
  }
  expect((await secure.cluster()).term).toBe(term);
  const { items } = await secure.listAll('settings');
  const settings = new Map(items.map(({ metadata: { name }, spec }) => [name, spec.data]));
  for (let number = 0; number < plain.count; number += 1) {
    expect(settings.get(`plain-${number}`)).toBe(String(number));
  }
  for (let number = 0; number < tls.count; number += 1) {
    expect(settings.get(`tls-${number}`)).toBe(String(number));
  }
});

test('peers that were off, or die meanwhile, get their certificates when they return, or are named', async () => {
  const { cluster, orionCluster, secureClient } = await startOpen({ peers: 3, agents: 1 });
  const leader = await cluster.leader();
  const [first, late] = await cluster.followers();
  await late?.kill();
  expect(await orionCluster('lock')).toMatchObject({ exitCode: 0 });
  const refused = await orionCluster('lock', '--finish');
  expect(refused.exitCode).toBe(2);
  expect(refused.stderr).toContain(`peer/${late?.id} (is off)`);

  await leader.kill();
  late?.start();
  leader.start();
  await first?.kill();
  first?.start();
  await cluster.ready();
  await cluster.until('all have certificates', async () => {
    const { stdout, stderr } = await orionCluster('status');
    if (stdout.includes('all machines have certificates')) return true;
    throw new Error(stdout + stderr);
  });

  const agent = cluster.addAgent();
  agent.start();
  const secure = await secureClient();
  await cluster.until('the new node speaks TLS', async () => {
    const { machines, plain } = await secure.security();
    return plain.length === 0 && machines.some(({ name }) => name === agent.id);
  });
  await agent.kill();
  await late?.kill();
  expect(await orionCluster('lock', '--finish')).toMatchObject({ exitCode: 0 });
  late?.start();
  agent.start();
  await cluster.until('both are back', async () => {
    const { peers } = await secure.cluster();
    const { items } = await secure.list('nodes');
    const isReady = items.every((node) => (node.status as { readonly state: string }).state === 'ready');
    return isReady && peers.every(({ level }) => level !== null);
  });
});

test('machines that are cut off are told how to come back, and change nothing', async () => {
  const { cluster, orionCluster, secureClient } = await startOpen({ peers: 3, agents: 2 });
  const [late] = await cluster.followers();
  const agent = cluster.agents[1];
  await Promise.all([late?.kill(), agent?.kill()]);
  await cluster.until('the node is down', async () => {
    const { items } = await new OrionClient({ peers: cluster.peerUrls() }).list('nodes');
    return items.some(({ status }) => status.state === 'down');
  });
  expect(await orionCluster('lock')).toMatchObject({ exitCode: 0 });
  const secure = await secureClient();
  const { term } = await secure.cluster();
  expect(await orionCluster('lock', '--finish', '--yes')).toMatchObject({ exitCode: 0 });
  late?.start();
  agent?.start();
  const remedy = 'rejoin a machine with `orion cluster join`';
  await cluster.until('both are told', () => late?.log().includes(remedy) && agent?.log().includes(remedy));
  await secure.putSetting('motd', 'hello');
  expect((await secure.cluster()).term).toBe(term);
});
