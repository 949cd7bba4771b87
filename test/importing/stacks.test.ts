// How an import fits a project in with other stacks: networks, ports and addresses.

import { expect, test } from 'vitest';
import { remoteCluster } from '../../src/importing/compose/translate/app.ts';
import { clusterFactsOf } from '../../src/model/commit-plan.ts';
import { routedAddressOf } from '../../src/model/network/service-address.ts';
import type { StackFacts } from '../../src/model/network/stack-facts.ts';
import { like } from '../wording.ts';
import { appOf, ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

function clusterWith(stacks: Partial<StackFacts>): ReturnType<typeof remoteCluster> {
  const source = { isAdmin: true, routes: [] };
  const facts = clusterFactsOf('app', {
    isSecure: true,
    voters: 3,
    services: [],
    settings: [],
    volumes: [],
    stacks: source,
  });
  return remoteCluster({ ...facts, stacks: facts.stacks && { ...facts.stacks, ...stacks } });
}

const networks = { front: { external: true, name: 'proxy' }, back: {} };
const labels = { 'traefik.http.routers.a.rule': 'Host(`a.example.org`)' };
const web = { networks: { front: { aliases: ['site'] }, back: null }, expose: ['80'], labels };
const rival = (port: number): StackFacts['ports'][number] => ({
  port,
  protocol: 'tcp',
  service: 'blog-web',
  app: 'blog',
});

test('a service has its Compose names on each network, and only an admin joins that of the engine', () => {
  const aliases = ['web', 'app-web-1'];
  const networksFor = (isAdmin: boolean): unknown =>
    appOf({ web }, { networks }, clusterWith({ isAdmin })).service('web').networks;
  const [front, back] = [
    { name: 'proxy', aliases: [...aliases, 'site'] },
    { name: 'app_back', aliases },
  ];
  expect(networksFor(true)).toEqual([{ ...front, engine: 'join' }, back]);
  expect(networksFor(false)).toEqual([front, back]);
  expect(appOf({ web: {} }).service('web').networks).toBeUndefined();
});

test("Traefik's labels stay on a shared network, and become routes unless another app has their port", () => {
  const app = appOf({ web }, { networks }, clusterWith({}));
  expect(app.service('web').container?.labels).toEqual({ ...labels, 'traefik.docker.network': 'proxy' });
  expect(app.routes).toHaveLength(1);
  const behind = appOf({ web }, { networks }, clusterWith({ ports: [rival(443)] }));
  expect([behind.routes, behind.edits]).toEqual([[], []]);
});

test.each<[string, string, Partial<StackFacts>, string]>([
  [
    'another app',
    '8080:80',
    { ports: [rival(8_080), rival(8_081)] },
    'blog-web … "8082:80" … x-orion: { host: app-web.home.arpa, port: 80 } … orion delete service blog-web',
  ],
  ['a range', '127.0.0.1:7000-7001:70-71', { ports: [rival(7_001)] }, '"127.0.0.1:7002-7003:70-71"'],
  [
    'the range of another app',
    '8080:80',
    { ports: [{ ...rival(8_000), count: 100 }] },
    'blog-web … "8100:80"',
  ],
  ['a long range', '7000-7099:7000-7099', { ports: [rival(7_050)] }, '7000-7099 … "7100-7199:7000-7099"'],
  [
    'routes',
    '80:80',
    { routes: [{ name: 'blog-test', app: 'blog', hasTls: false }] },
    'routes of blog … "8080:80" … orion delete route blog-test',
  ],
])('a port that collides with %s is refused with its line and a replacement', (_, port, facts, words) => {
  const directory = folderWith({
    'compose.yaml': `services:\n  web:\n    image: a\n    ports:\n      - "${port}"\n`,
  });
  expect(() => new ComposeApp(directory, {}, clusterWith(facts))).toThrow(
    expect.objectContaining({ message: like(`${directory}/compose.yaml:5 … ${words} …`) }),
  );
});

const rangeOf = (service: object, facts: Partial<StackFacts> = {}): ComposeApp =>
  appOf({ turn: service }, {}, clusterWith(facts));

test('a long range is one port, and nothing else of its project is in it', () => {
  const range = '30000-40000:10000-20000/udp';
  const app = appOf({
    turn: { ports: [range, '30005:10005/udp', '30005:80'] },
    other: { ports: ['40000:53/udp'] },
  });
  expect(app.service('turn').publish).toEqual({
    'udp-30000': { port: 30_000, count: 10_001, protocol: 'udp' },
    'tcp-30005': { port: 30_005 },
  });
  expect(app.service('turn').ports[0]).toEqual({ name: 'udp-30000', target: 10_000 });
  expect(app.edits).toEqual([like('… 40000/udp, which turn already publishes.')]);
});

const listed = Array.from({ length: 17 }, (_, at) => ({
  ...rival(7_000 + at),
  app: 'app',
  service: 'app-turn',
}));
const moved = 'pi-1: { ports: [{ app: app, port: 7003, publish: 9000 }] }';

test.each<[string, object, Partial<StackFacts>, number]>([
  ['of 17 ports', {}, {}, 1],
  ['of 16 ports', { ports: ['7000-7015:7000-7015'] }, {}, 16],
  ['on an address of the LAN', { ports: ['192.0.2.1:7000-7016:7000-7016'] }, {}, 1],
  ['on loopback', { ports: ['127.0.0.1:7000-7016:7000-7016'] }, {}, 17],
  ['on IPv6', { ports: ['[::]:7000-7016:7000-7016'] }, {}, 17],
  ['of two replicas', { scale: 2 }, {}, 17],
  ['on every node', { 'x-orion': { everyNode: true } }, {}, 17],
  ['during an upgrade', {}, { level: 5 }, 17],
  ['that an earlier release has listed', {}, { ports: listed }, 17],
  ['of which an adoption has moved a port', {}, { hosts: moved }, 17],
])('a range %s', (_, service, facts, entries) => {
  const app = rangeOf({ ports: ['7000-7016:7000-7016'], ...service }, facts);
  expect([app.service('turn').ports.length, app.edits]).toEqual([entries, []]);
});

test('a range that can be neither one port nor single ones says why', () => {
  expect(rangeOf({ ports: ['10000-20000:10000-20000/udp'] }, { level: 5 }).edits).toEqual([
    like('… at most 512 single ports, and a range needs feature level 6 …'),
  ]);
});

test('a port of the peers or of another program needs an edit, unless the app has it already', () => {
  const held = [{ port: 8_080, protocol: 'tcp', node: 'pi-2', holder: 'process 7 (nginx)' }];
  const services = { web: { ports: ['6060:80', '8080:80'] } };
  expect(appOf(services, {}, clusterWith({ held })).edits).toEqual([
    like('… peers … "6061:80" …'),
    like('… (nginx) … pi-2 … "8081:80" …'),
  ]);
  const ports = [6_060, 8_080].map((port) => Object.assign(rival(port), { app: 'app' }));
  expect(appOf(services, {}, clusterWith({ held, ports })).edits).toEqual([]);
});

test('a fixed address needs an edit where something uses it', () => {
  const editsWith = (other: object, image = 'app:1'): readonly string[] =>
    appOf({ ns: { image, networks: { back: { ipv4_address: '172.20.0.2' } } }, other }, { networks }).edits;
  expect(editsWith({ environment: { A: '172.20.0.20' } })).toEqual([]);
  expect(editsWith({ dns: '172.20.0.2' })).toEqual([
    like(`… dns of other, write ${routedAddressOf('app-ns')} …`),
  ]);
  expect(editsWith({ extra_hosts: ['ns.lan:172.20.0.2'] })).toEqual([like('… aliases of ns …')]);
  expect(editsWith({ environment: { UP: '172.20.0.2#53' } })).toEqual([
    like('… environment of other, write ns …'),
  ]);
  expect(editsWith({}, 'pihole/pihole')).toEqual([like('… its clients …')]);
});

test('external_links need an edit unless a shared network has the name', () => {
  const links = { external_links: ['db', 'db:sql'] };
  expect(appOf({ web: links }).edits).toHaveLength(2);
  expect(appOf({ web: { ...web, ...links } }, { networks }).edits).toEqual([
    like('… Add sql to the aliases of db …'),
  ]);
});
