// A service has a name on its node, and the host of its route a DNS record, with a webhook as the provider.

import { Resolver } from 'node:dns/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { addressOfService } from '../../src/model/network/service-address.ts';
import { type ProviderServer, startProvider } from '../dns-records/provider-server.ts';
import { webhook } from '../dns-records/webhook-server.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';
import { freePorts } from './ports.ts';

let cluster: Cluster;
let client: OrionClient;
let provider: ProviderServer;

beforeAll(async () => {
  const [http = 0, https = 0, dns = 0] = await freePorts(3);
  const agentArgs = ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
  const locked = await startLocked({ peers: 1, agents: 1, agentArgs });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  client = new OrionClient({ peers: cluster.peerUrls(), ca: locked.signer.certificate, token });
  provider = await startProvider(webhook);
});

afterAll(async () => {
  provider.close();
  await cluster.stop();
});

test('services have names on their nodes, and hosts of routes records that go with the route', async () => {
  const options = { url: provider.url, addresses: ['192.0.2.1'] };
  const zone = { zone: 'example.org', provider: 'webhook', secret: 'dns-token', options };
  await client.putSecret('dns-token', 'good');
  await client.putSetting('orion-dns', JSON.stringify([zone]));
  const script = `import { createServer } from 'node:http';
    createServer((request, response) => response.end()).listen(process.env.PORT);`;
  const manifest = cluster.manifest('shop', [{ name: 'web', script, ports: ['http'] }]) as {
    readonly spec: object;
  };
  const routes = [{ host: 'shop.example.org', path: '/', service: 'web', tls: 'off' }];
  const text = JSON.stringify({ ...manifest, spec: { ...manifest.spec, routes } });
  await client.apply(text, { format: 'json' });

  const resolver = new Resolver();
  await cluster.until('the node answers for the service', async () => {
    const [node] = (await client.list('nodes')).items;
    resolver.setServers([node?.status.proxy?.dns ?? '']);
    const [address] = await resolver.resolve4('web.orion');
    return address === addressOfService('web');
  });
  const found = (): string => provider.records.map(({ type, name }) => `${type} ${name}`).join(', ');
  await cluster.until(
    'the host has its record',
    () => found() === 'TXT _orion.shop.example.org, A shop.example.org',
  );
  expect(provider.records.map(({ value }) => value)).toContain('192.0.2.1');
  await client.delete('routes', 'shop-example-org');
  await cluster.until('the record is gone', () => found() === '');
});
