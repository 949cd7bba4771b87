// Under strict isolation, a route with a private host serves only private clients. A trusted tunnel names the clients here.

import { once } from 'node:events';
import http2 from 'node:http2';
import { expect, onTestFinished, test } from 'vitest';
import { isPrivateHost, localAddresses } from '../../../src/model/network/private-hosts.ts';
import type { RouteSpec } from '../../../src/model/network/route-schema.ts';
import { addressMatcher } from '../../../src/proxy/http/address-ranges.ts';
import { ownRangesOf } from '../../../src/proxy/http/own-networks.ts';
import { networkRow } from '../../../src/server/dispatcher/network.ts';
import { Lab, spec } from '../../state/lab.ts';
import { echo, type Rig, startRig } from './rig.ts';

const [host, outsider] = ['admin.home.arpa', '203.0.113.7'];

/** Gives a proxy the row that the leader derives for the route. */
async function rigWith(route: Partial<RouteSpec>, isolation = 'strict'): Promise<Rig> {
  const lab = new Lab();
  lab.run({ kind: 'setting.put', name: 'orion-isolation', data: isolation });
  const services = [{ name: 'web', labels: {}, spec: spec({ ports: [{ name: 'http' }] }) }];
  const routes = [{ name: 'admin', labels: {}, spec: { path: '/', tls: 'off', ...route } }];
  const manifests = [{ owner: 'admin', services, routes }];
  expect(lab.run({ kind: 'manifest.apply', manifests, prune: false })).toMatchObject({ kind: 'applied' });
  const rig = await startRig();
  rig.set({
    'route/admin': networkRow('route/admin', lab.state) ?? null,
    'trust/proxies': { ranges: ['127.0.0.1'] },
    'node/rented': { address: '198.51.100.10', port: 8_060 },
  });
  await rig.serve('web', echo);
  return rig;
}

const from = (client: string): Record<string, string> => ({
  'x-forwarded-for': client,
  'x-forwarded-proto': 'https',
});

const statusOf = async (rig: Rig, client: string, headers = {}): Promise<number> =>
  (await rig.ask('/', { headers: { host, ...from(client), ...headers } })).status;

test('private addresses, Tailscale and the nodes are served, and no others', async () => {
  const rig = await rigWith({ host, service: 'web' });
  const served = [
    '192.168.1.4',
    '::ffff:10.0.0.1',
    '100.100.1.1',
    'fd7a:115c:a1e0::1',
    '::1',
    '198.51.100.10',
  ];
  for (const client of served) expect([client, await statusOf(rig, client)]).toEqual([client, 200]);
  const refused = [
    outsider,
    `::ffff:${outsider}`,
    '::ffff:cb00:7107',
    '2001:db8::1',
    '198.51.100.11',
    '100.128.0.1',
    `10.0.0.1, ${outsider}`,
    'nonsense',
  ];
  for (const client of refused) expect([client, await statusOf(rig, client)]).toEqual([client, 403]);
});

test('no protocol, and no spelling of the host, passes the rule', async () => {
  const rig = await rigWith({ host, service: 'web' });
  expect(await statusOf(rig, outsider, { host: 'ADMIN.home.arpa.:80' })).toBe(403);
  expect(await statusOf(rig, outsider, { connection: 'upgrade', upgrade: 'websocket' })).toBe(403);
  const session = http2.connect(`http://127.0.0.1:${rig.http}`);
  onTestFinished(() => session.destroy());
  const responseTo = async (type: string): Promise<unknown> => {
    const headers = { ':method': 'POST', ':authority': host, 'content-type': type, ...from(outsider) };
    return (await once(session.request(headers).end().resume(), 'response'))[0];
  };
  expect(await responseTo('text/plain')).toMatchObject({ ':status': 403 });
  expect(await responseTo('application/grpc')).toMatchObject({ ':status': 403 });
  expect(rig.backends.opened).toBe(0);
});

test.each<[Partial<RouteSpec>, number]>([
  [{ host: '*.home.arpa', service: 'web' }, 403],
  [{ host, redirect: 'https://example.org' }, 403],
  [{ host, url: 'http://127.0.0.1:1' }, 403],
  [{ host, models: '*' }, 403],
  [{ host, service: 'web', allow: ['0.0.0.0/0'] }, 200],
  [{ service: 'web' }, 200],
  [{ host: 'blog.example.org', service: 'web' }, 200],
])('a public client of the route %j gets %i', async (route, status) => {
  const rig = await rigWith(route);
  expect(await statusOf(rig, outsider, { host: route.host?.replace('*', 'any') ?? host })).toBe(status);
});

test('without strict isolation, everyone is served', async () => {
  expect(await statusOf(await rigWith({ host, service: 'web' }, 'off'), outsider)).toBe(200);
});

test('an older proxy finds the rule in the `allow` of the row', async () => {
  const { table } = await rigWith({ host, service: 'web' });
  const isAllowed = addressMatcher(table.get('route', 'admin')?.allow ?? []);
  expect(['192.168.1.4', outsider].map(isAllowed)).toEqual([true, false]);
});

test('a host is private if it has no meaning on the internet', () => {
  const names = ['nas', 'home.arpa', '*.lan', 'a.b.internal', 'x.local', 'nas.fritz.box'];
  expect(names.filter((one) => !isPrivateHost(one))).toEqual([]);
  expect(['lan.example.org', '*.example.org', 'my.plan', '10.0.0.1.nip.io'].filter(isPrivateHost)).toEqual(
    [],
  );
  const isLocal = addressMatcher(localAddresses);
  const addresses = [10, 11, 100, 127, 169, 172, 192].flatMap((first) =>
    Array.from({ length: 256 }, (_, second) => `${first}.${second}.0.1`),
  );
  expect(addresses.filter(isPrivateHost)).toEqual(addresses.filter(isLocal));
});

test.each([
  ['a home', ['192.168.1.2'], true],
  ['a rented server', ['198.51.100.10'], false],
  ['a rented server with a private network', ['198.51.100.10', '192.168.130.7'], false],
  ['a server without IPv4', [], false],
])('the IPv6 neighbours of %s with %j are private: %s', (_, ipv4, isPrivate) => {
  const eth0 = [
    ...ipv4.map((address) => ({ address, family: 'IPv4' as const })),
    { address: '2001:db8:1:2::10', family: 'IPv6' as const },
  ];
  const isOwn = addressMatcher(
    ownRangesOf({ eth0, docker0: [{ address: '172.17.0.1', family: 'IPv4' }] }, []),
  );
  const clients = ['2001:db8:1:2::10', '2001:db8:1:2:a:b:c:d', '2001:db8:1:3::1', '198.51.100.11'];
  expect(clients.map(isOwn)).toEqual([true, isPrivate, false, false]);
});
