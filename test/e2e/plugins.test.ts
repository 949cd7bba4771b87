// Plugins in a locked cluster of real processes: the examples, and notifications while leaders die.
// PLUGIN_FAILOVERS=20 repeats the failover.

import { resolve } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Notice } from '../../src/features/plugins/notify/channel.ts';
import type { Event, Node, Run } from '../../src/model/objects.ts';
import { orion } from '../cli/terminal.ts';
import { journey } from '../journey.ts';
import { startWebhook } from '../plugins/receivers.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';

const example = (file: string): string =>
  JSON.stringify([process.execPath, resolve(import.meta.dirname, '../../examples/plugins', file)]);

const moreConfig = `
[[plugin]]
name = "weighted"
command = ${example('weighted.mjs')}
scheduling = true
scoreSeconds = 60

[[plugin]]
name = "cordon"
command = ${example('cordon.mjs')}
events = [{ reason = "Created", name = "node-1" }]
role = "admin"
acknowledges = true

[[plugin]]
name = "chat"
webhook = { url = "\${secrets.chat}" }
events = [{ kind = "Service", reason = "Created" }]
`;

let cluster: Cluster;
let client: OrionClient;
let env: Record<string, string>;

beforeAll(async () => {
  const locked = await startLocked({ peers: 3, agents: 2, moreConfig });
  ({ cluster } = locked);
  const token = await tokenFor(cluster, 'ann');
  const ca = locked.signer.certificate;
  env = { ORION_TOKEN: token, ORION_CA: ca, ORION_PEERS: cluster.peerUrls().join(',') };
  client = new OrionClient({ peers: cluster.peerUrls(), ca, token });
  await shows(/chat +failing .* there is no secret "chat"/);
});

afterAll(() => cluster.stop());

const shows = (line: RegExp): Promise<boolean> =>
  cluster.until(`the plugins show ${line}`, async () =>
    line.test((await orion(['get', 'plugins'], env)).stdout),
  );

async function apply(name: string, replicas: number, more: object = {}): Promise<void> {
  await client.apply(
    JSON.stringify(cluster.manifest(name, [{ name, script: 'setInterval(() => {}, 1e6)', replicas, more }])),
    { format: 'json' },
  );
}

journey('plugins place work, cordon a node and outlast the leader', (step) => {
  step('a scheduling plugin places replicas by the weights of nodes', async () => {
    await orion(['node', 'label', 'node-2', 'weight=3.5'], env);
    await apply('web', 4, { placement: { plugin: 'weighted' } });
    const replicas = await cluster.untilRuns('web', 4);
    expect(replicas.map(({ spec }) => spec.node)).toEqual(['node-2', 'node-2', 'node-2', 'node-1']);
    await client.delete('services', 'web');
  });

  step('it places the runs of jobs, too', async () => {
    const jobs = [
      { name: 'task', path: '/', command: ['true'], parallel: 2, placement: { plugin: 'weighted' } },
    ];
    await client.apply(JSON.stringify({ ...cluster.manifest('task', []), spec: { jobs } }), {
      format: 'json',
    });
    const { status } = JSON.parse((await orion(['run', 'task', '-f', '-o', 'json'], env)).stdout) as Run;
    expect(status.history.map(({ node }) => node)).toEqual(['node-2', 'node-2']);
  });

  step('a plugin answers an event with a request, which the audit attributes to it', async () => {
    await create('node-1'); // a service of that name: to wait for NodeDown would take long
    await cluster.until(
      'node-1 is cordoned',
      async () => (await cluster.get<Node>('/api/nodes/node-1')).body.spec.schedulable === false,
    );
    expect((await client.audit()).items).toContainEqual(
      expect.objectContaining({ actor: 'plugin/cordon', path: '/api/nodes/node-1/cordon', code: 'OK' }),
    );
  });

  /** Creates a service, and waits for the event of that. An unplanned election may lose the event: only then it starts over. */
  async function create(name: string): Promise<void> {
    const isRecorded = async (): Promise<boolean> =>
      (await cluster.list<Event>('events')).some(
        ({ spec }) => spec.reason === 'Created' && spec.regarding.name === name,
      );
    const { term } = await client.cluster();
    await apply(name, 0);
    await cluster.until(
      `the creation of ${name} is recorded`,
      async () => (await isRecorded()) || (await client.cluster()).term !== term,
    );
    if (await isRecorded()) return;
    await client.delete('services', name);
    await create(name);
  }

  step('the next leader sends the notifications that a killed leader could not', async () => {
    let status = 503;
    const { url, accepted } = await startWebhook(() => status);
    await orion(['secret', 'set', 'chat', '-f', '-'], env, {}, { input: `${url}\n` });
    const notified = (): readonly string[] =>
      accepted
        .flatMap(({ body }) => (JSON.parse(body) as { events: Notice[] }).events)
        .map(({ regarding }) => regarding.name);
    const names = Array.from(
      { length: Number(process.env['PLUGIN_FAILOVERS'] ?? 1) },
      (_, at) => `new-${at}`,
    );
    for (const name of names) {
      await cluster.ready();
      status = 503;
      await create(name);
      await shows(/chat +failing .* status 503/);
      const leader = await cluster.leader();
      await leader.kill();
      status = 200;
      await cluster.until(`${name} is notified`, () => notified().includes(name));
      await shows(/chat +running/);
      leader.start();
    }
    expect([...new Set(notified())].slice(-names.length)).toEqual(names);
    expect(cluster.peers.map((peer) => peer.log()).join()).not.toContain(url);
  });
});
