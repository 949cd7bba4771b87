// A route with a private host serves only private clients. A trusted tunnel names the clients here.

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
async function rigWith(route: Partial<RouteSpec>): Promise<Rig> {
  const lab = new Lab();
  lab.run({ kind: 'setting.put', name: 'orion-isolation', data: 'off' });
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

test.each<[Record<string, string>, number]>([
  [{}, 200],
  [{ 'x-forwarded-for': '192.168.1.4:5000, fd00::1', 'x-real-ip': '192.168.1.4' }, 200],
  [{ forwarded: 'for="[fd00::1]:80";proto=http, For=10.0.0.1' }, 200],
  [{ forwarded: 'proto=http' }, 200],
  [{ 'x-forwarded-for': outsider }, 403],
  [{ 'x-forwarded-for': `10.0.0.1, ${outsider}` }, 403],
  [{ 'x-forwarded-for': `${outsider}, 10.0.0.1` }, 403],
  [{ 'x-forwarded-for': '10.0.0.1', 'cf-connecting-ip': outsider }, 403],
  [{ 'x-real-ip': outsider }, 403],
  [{ 'true-client-ip': '2001:db8::1' }, 403],
  [{ forwarded: `for=10.0.0.1;x=", for=${outsider};y="` }, 403],
  [{ forwarded: 'for=_hidden' }, 403],
  [{ forwarded: 'nonsense' }, 403],
  [{ 'x-forwarded-for': '' }, 403],
  [{ 'x-forwarded-for': `${'10.0.0.1,'.repeat(40)}10.0.0.1` }, 403],
])('through a proxy that is not trusted, a request with %j gets %i', async (headers, status) => {
  const rig = await rigWith({ host, service: 'web' });
  rig.route({
    host: 'lan.example.org',
    service: 'web',
    allow: ['127.0.0.1', '10.0.0.0/8', '192.168.0.0/16', 'fd00::/8'],
  });
  rig.route({ host: 'open.lan', service: 'web', allow: ['0.0.0.0/0', '::/0'] });
  rig.set({ 'trust/proxies': null });
  const statusAt = async (name: string): Promise<number> =>
    (await rig.ask('/', { headers: { host: name, ...headers } })).status;
  expect(await Promise.all([host, 'lan.example.org', 'open.lan'].map(statusAt))).toEqual([
    status,
    status,
    200,
  ]);
});

test('a trusted proxy does not hide the visitors of a tunnel before it, and need not be allowed itself', async () => {
  const rig = await rigWith({ host, service: 'web', allow: ['10.0.0.0/8'] });
  expect(await statusOf(rig, '10.0.0.1', { 'x-real-ip': '127.0.0.1' })).toBe(200);
  expect(await statusOf(rig, `${outsider}, 10.0.0.1`)).toBe(403);
  expect(await statusOf(rig, '10.0.0.1', { 'cf-connecting-ip': outsider })).toBe(403);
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
