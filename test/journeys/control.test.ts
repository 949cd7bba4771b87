// A service and a job are deployed and changed, and survive the loss of the leader and of a machine, which an alert reports.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Run, Setting } from '../../src/model/objects.ts';
import { steadyLoad } from '../e2e/steady-load.ts';
import { until } from '../e2e/until.ts';
import type { Box } from '../hosts/box.ts';
import { journeyOnSite } from './on-site.ts';
import { serveWebhook, type Webhook } from './webhook.ts';

const url = 'https://shop.home.arpa/';
const password = 'open-sesame-4711';

/** Each request takes a moment, so that a replica that stops too early breaks some. */
const server = (version: string): string => `require('node:http')
  .createServer((request, response) => setTimeout(() => response.end('${version} ' + process.env.PASSWORD), 20))
  .listen(process.env.PORT, '127.0.0.1');`;
const report = `fetch('http://web.orion:8080/').then(async (response) => console.log('got', await response.text()));`;

const shop = {
  services: [
    {
      name: 'web',
      source: 'shop',
      runtime: 'node',
      entry: 'server.cjs',
      replicas: 2,
      env: { PASSWORD: '${secrets.password}' },
      ports: [{ name: 'http', publish: 8_080 }],
      health: { ready: { http: '/' } },
      rollout: { healthySeconds: 1 },
    },
  ],
  routes: [{ host: new URL(url).host, service: 'web', tls: 'auto' }],
  jobs: [{ name: 'report', source: 'shop', runtime: 'node', entry: 'report.cjs', dependsOn: ['web'] }],
};

journeyOnSite('control', {}, (step, site) => {
  let webhook: Webhook;
  let lost: Box;

  const untilMessage = (state: string): Promise<unknown> =>
    until(`node-down is ${state}`, () => {
      expect(webhook.messages).toContainEqual(expect.objectContaining({ alert: 'node-down', state }));
      return true;
    });

  step('the API refuses a request without a valid token', async () => {
    expect(await site.api('nodes')).toMatchObject({ status: 200 });
    expect(await site.api('nodes', { headers: {} })).toMatchObject({ status: 401 });
    expect(await site.api('nodes', { headers: { authorization: 'Bearer no' } })).toMatchObject({
      status: 401,
    });
  });

  step('a service gets its secret, and every node serves its route', async () => {
    site.write('password', password);
    await site.orion('secret', 'set', 'password', '-f', 'password');
    mkdirSync(join(site.laptop.directory, 'shop'));
    site.write('shop/server.cjs', server('v1'));
    site.write('shop/report.cjs', report);
    await site.apply('shop', shop);

    expect(new Set(await site.untilReplicas('web', 2)).size).toBe(2);
    await site.trustRoutes();
    await site.untilServed(url, `v1 ${password}`);
    for (const path of ['secrets/password', 'services/web', 'assignments'])
      expect(JSON.stringify(await site.get(path))).not.toContain(password);
  });

  step('no request fails during a rollout', async () => {
    const pages = new Set<string>();
    const clients = site.nodes.map((node) =>
      steadyLoad(async () => void pages.add(await site.page(url, node))),
    );
    const stop = () => Promise.all(clients.map((client) => client.stop()));
    try {
      site.write('shop/server.cjs', server('v2'));
      await site.apply('shop', shop);
      await site.untilReplicas('web', 2);
    } finally {
      await stop();
    }

    expect((await stop()).flatMap(({ failures }) => failures)).toEqual([]);
    expect([...pages]).toEqual([`v1 ${password}`, `v2 ${password}`]);
    for (const node of site.nodes) expect(await site.page(url, node)).toBe(`v2 ${password}`);
  });

  step('a job reaches the service by its name', async () => {
    expect(await site.orion('run', 'report', '--follow')).toContain('got v2');
    expect((await site.get<Run>('runs/report-1')).status).toMatchObject({ state: 'succeeded' });
  });

  step('no acknowledged write is lost with the leader', async (context) => {
    const acknowledged: string[] = [];
    const writers = site.nodes.map((via) =>
      steadyLoad(async (number) => {
        await sleep(20);
        const name = `${via.name}-${number}`;
        const { status } = await site.api(`settings/${name}`, { via, method: 'PUT', body: { data: name } });
        if (status === 201) acknowledged.push(name);
      }),
    );
    const stop = async (): Promise<void> => void (await Promise.all(writers.map((writer) => writer.stop())));
    context.onTestFinished(stop);
    const untilMoreWrites = (count = acknowledged.length + 30): Promise<unknown> =>
      until(`${count} writes are acknowledged`, () => acknowledged.length >= count);

    await untilMoreWrites();
    const leader = await site.cluster.leader();
    await leader.kill();
    await untilMoreWrites();
    await stop();
    leader.start();
    await site.cluster.ready();

    // As the leader again, it responds from its own copy of the state.
    await site.orion('cluster', 'transfer', leader.id, '--yes');
    const { items } = JSON.parse(await site.orion('get', 'settings', '-o', 'json')) as { items: Setting[] };
    const stored = new Map(items.map(({ metadata, spec }) => [metadata.name, spec.data]));
    expect(acknowledged.filter((name) => stored.get(name) !== name)).toEqual([]);
  });

  step('a channel gets a test message', async () => {
    webhook = await serveWebhook(site.laptop);
    site.write('hook-url', webhook.url);
    await site.orion('secret', 'set', 'hook-url', '-f', 'hook-url');
    await site.apply('monitoring', { channels: [{ name: 'hook', webhook: '${secrets.hook-url}' }] });
    await site.orion('channel', 'test', 'hook');
    await until('the message has arrived', () => webhook.messages.some((message) => 'test' in message));
  });

  step('the replica of a lost machine runs on another, and the route responds', async () => {
    const { id: leader } = await site.cluster.leader();
    const nodes = await site.untilReplicas('web', 2);
    lost = site.machine(nodes.find((node) => node !== leader));
    await site.pullPlug(lost);

    await site.untilReplicas('web', 2);
    await site.untilServed(url, `v2 ${password}`);
  });

  step('the channel gets an alert about that machine', () => untilMessage('firing'));

  step('the machine returns, and its alert is resolved', async () => {
    await site.plugIn(lost);
    await site.untilServed(url, `v2 ${password}`);
    await site.untilReplicas('web', 2);
    await untilMessage('resolved');

    // The disk is that of the machine that runs the tests.
    const alerts = webhook.messages.filter((one) => !('test' in one) && one.alert !== 'disk-filling');
    const incident = { id: present(alerts[0], 'an alert came').id, alert: 'node-down', subject: lost.name };
    expect(alerts).toMatchObject([
      { ...incident, state: 'firing' },
      { ...incident, state: 'resolved' },
    ]);
  });
});
