// Services with `scale.min: 0` on a real cluster. ORION_BURSTS sets the number of bursts.

import http from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { Prng } from '../../src/lib/prng.ts';
import type { Assignment, Event } from '../../src/model/objects.ts';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { freePorts } from './ports.ts';
import { Shell } from './shell.ts';

const bursts = Number(process.env['ORION_BURSTS'] ?? 3);

/** Echoes the body after as many milliseconds as the path says. It dies at its stop signal, and open requests with it. */
const script = `import { createServer } from 'node:http';
  createServer((request, response) => setTimeout(() => request.pipe(response), Number(request.url.slice(1))))
    .listen(process.env.PORT, '127.0.0.1');`;

let cluster: Cluster;
let client: OrionClient;
/** That of routes, and the published one. */
let ports: readonly number[];

beforeAll(async () => {
  const [routed = 0, https = 0, dns = 0, publish = 0] = await freePorts(4);
  ports = [routed, publish];
  cluster = await Cluster.start({
    agentArgs: ['--http-port', `${routed}`, '--https-port', `${https}`, '--dns-port', `${dns}`],
  });
  await cluster.atHighestLevel();
  client = new OrionClient({ peers: cluster.peerUrls() });
  const scale = { min: 0, max: 1, downSeconds: 0 };
  const manifest = cluster.manifest('shop', [
    { name: 'web', script, more: { scale, ports: [{ name: 'http', publish }] } },
    {
      name: 'mailer',
      script: 'setInterval(() => {}, 1000);',
      replicas: 0,
      more: { scale: { ...scale, queue: 'mail' } },
    },
  ]) as { readonly spec: object };
  const routes = [{ path: '/', service: 'web', tls: 'off' }];
  await client.apply(JSON.stringify({ ...manifest, spec: { ...manifest.spec, routes } }), { format: 'json' });
  await cluster.until('the proxy listens', () => burst(2).then(() => true));
});

afterAll(() => cluster.stop());

const untilAsleep = (): Promise<boolean> =>
  cluster.until('web sleeps, and its replica is gone', async () => {
    const { spec } = await client.get('services', 'web');
    const replicas = await cluster.list<Assignment>('assignments');
    return spec.replicas === 0 && replicas.every((one) => one.spec.service !== 'web');
  });

/** Requests with a body, which no proxy may repeat, to both ports. */
async function burst(count: number, answerMs = 0): Promise<void> {
  const bodies = Array.from({ length: count }, (_, at) => `request ${at}`);
  const post = (body: string, at: number): Promise<string> =>
    new Promise((resolve, reject) => {
      const url = `http://127.0.0.1:${ports[at % 2]}/${answerMs}`;
      http
        .request(url, { method: 'POST', agent: false }, (answer) => resolve(text(answer)))
        .on('error', reject)
        .end(body);
    });
  expect(await Promise.all(bodies.map(post))).toEqual(bodies);
}

test('the command line says that a service sleeps', async () => {
  await untilAsleep();
  const shell = new Shell(cluster);
  const questions = ['get services', 'why web', `why http://localhost:${ports[0]}/`, 'rollout status web'];
  for (const question of questions) {
    const { exitCode, stdout, stderr } = await shell.run(...question.split(' '));
    expect(stdout + stderr).toContain('it sleeps until a request arrives');
    expect(exitCode).toBe(0);
  }
});

test(
  'bursts lose no request while the service sleeps, falls asleep or stops its replica',
  { timeout: bursts * 30_000 },
  async () => {
    const random = new Prng(1);
    await untilAsleep();
    for (let round = 0; round < bursts; round += 1) {
      // A slow request outlasts the second between the decision to stop a replica and its signal.
      await burst(100, round % 2 === 0 ? 0 : 1_500);
      await sleep(random.fraction() * 2_500); // The shape of the load: falling asleep takes about two seconds.
    }
    const messages = (await cluster.list<Event>('events')).map(({ spec }) => spec.message);
    expect(messages).toContainEqual(expect.stringMatching(/^scaled from 0 to 1 .*\d+ request.*node-1$/));
  },
);

test('a queued message wakes its consumer', async () => {
  expect((await client.get('services', 'mailer')).status.desired).toBe(0);
  await request(`${cluster.peerUrls()[0]}/api/queues/mail/messages`, {
    method: 'POST',
    body: { data: 'hello' },
  });
  expect(await cluster.untilRuns('mailer', 1)).toHaveLength(1);
});

test('the next leader wakes the service for requests that the last one never heard of', async () => {
  await untilAsleep();
  const leader = await cluster.leader();
  const { term } = await cluster.clusterView(leader);
  leader.pause();
  onTestFinished(async () => {
    leader.resume();
    await cluster.until(
      'it knows of its successor',
      async () => (await cluster.clusterView(leader)).term > term,
    );
    await cluster.ready();
  });
  await expect(burst(100)).resolves.toBeUndefined();
});
