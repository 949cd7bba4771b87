// The decisions behind the ports that the kernel carries. test/apps/published-ports.test.ts has them on real engines.

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { guardedAmong, recordGuarded } from '../../agent/network/published/guarded.ts';
import {
  acceptanceChanges,
  blockingTablesOf,
  forwardFirewallOf,
  separatesBridges,
} from '../../agent/network/published/host-firewall.ts';
import { OwnFirewall } from '../../agent/network/published/own-firewall.ts';
import { type Circumstances, type Container, planOf } from '../../agent/network/published/plan.ts';
import type { KeptRow } from '../../src/model/network/address-schema.ts';
import { includesAddress, spansOf } from '../../src/model/network/address-spans.ts';
import type { NetworkRowOf } from '../../src/model/network/network-rows.ts';
import type { Firewall } from '../../src/model/network/port-facts-schema.ts';

type ServiceRow = NetworkRowOf['service'];

const links = [
  { device: 'ens10', address: '10.0.0.1', clients: '10.0.0.1/24' },
  { device: 'eth0', address: '203.0.113.1', clients: '0.0.0.0/0' },
];
const addresses = { a: '10.0.0.1', b: '10.0.0.2', c: '10.0.0.3' };
const replicaOn = (node: string, revision = 1) => ({
  id: `web-${node}`,
  index: 0,
  revision,
  node,
  ports: {},
});
const web = (more: Partial<ServiceRow> = {}): ServiceRow => ({
  ports: [{ name: 'tcp-80', protocol: 'tcp', port: 80, publish: 80, target: 8_080 }],
  replicas: [],
  isSingle: true,
  ...more,
});
const container = (condition: Container['condition'], address = '172.16.131.254'): Container => ({
  service: 'web',
  revision: 2,
  condition,
  address,
  ports: { 'tcp-80': 8_080 },
  proxyProtocol: [],
});

/** On the node `a`, of three. `b` holds the shared address. */
function plan(row: ServiceRow, more: Partial<Circumstances> = {}, rows: Partial<Circumstances['rows']> = {}) {
  return planOf({
    node: 'a',
    rows: {
      services: new Map([['web', row]]),
      kept: undefined,
      ports: { addresses, nodes: {} },
      address: { address: '10.0.0.10', holder: 'b' } as NetworkRowOf['address'],
      keptAddresses: [],
      hasRoutes: false,
      ...rows,
    },
    facts: {},
    firewall: undefined,
    held: [],
    open: ['tcp any 80'],
    routePorts: [80, 443],
    taken: [],
    containers: [],
    reachable: new Set(['10.0.0.2', '10.0.0.3']),
    previous: new Map(),
    ...more,
  });
}

const targetOf = (...given: Parameters<typeof plan>) => plan(...given).carried[0]?.way.address;

test('a ready container gets the port, and otherwise one that runs', () => {
  const elsewhere = web({ replicas: [replicaOn('b')] });
  expect(targetOf(elsewhere, { containers: [container('ready')] })).toBe('172.16.131.254');
  expect(targetOf(elsewhere, { containers: [container('unready')] })).toBe('10.0.0.2');
  expect(targetOf(web(), { containers: [container('stopping', '172.16.0.9'), container('unready')] })).toBe(
    '172.16.131.254',
  );
  expect(targetOf(web({ unready: { ...replicaOn('c'), startedAt: '' } }))).toBe('10.0.0.3');
});

test('an update that can still be reverted gets no client before the leader knows that it is ready', () => {
  const row = web({ waitsForReady: true });
  for (const condition of ['unready', 'ready'] as const)
    expect(plan(row, { containers: [container(condition)] }).carried).toEqual([]);
  const listed = { ...row, replicas: [replicaOn('a')] };
  expect(targetOf(listed, { containers: [container('ready')] })).toBe('172.16.131.254');
});

test('the proxy keeps a port that is balanced, has a header, or leads to a node without a way', () => {
  const { isSingle: _, ...balanced } = web();
  expect(plan(balanced, { containers: [container('ready')] }).carried).toEqual([]);
  const withHeader = { ...container('ready'), proxyProtocol: ['tcp-80'] };
  expect(plan(web(), { containers: [withHeader] }).carried).toEqual([]);
  expect(plan(web({ replicas: [replicaOn('b')] }), { reachable: new Set() }).carried).toEqual([]);
});

test('a port that another program has, or that a node keeps for another app, is left to it', () => {
  const containers = [container('ready')];
  expect(plan(web(), { containers }).carried).toMatchObject([
    { own: 'all', others: ['10.0.0.2', '10.0.0.3', '10.0.0.10'] },
  ]);
  const kept = { ports: [{ node: 'b', protocol: 'tcp', port: 80 } as const] };
  const ports = {
    addresses,
    nodes: { c: { held: [{ protocol: 'tcp', port: 80, holder: 'nginx' } as const] } },
  };
  expect(plan(web(), { containers }, { kept, ports }).carried).toMatchObject([{ own: 'all', others: [] }]);
  expect(plan(web(), { containers, open: [] }, { kept, ports }).carried).toEqual([]);
});

test('a port on loopback is carried nowhere, and one at an address only there', () => {
  const at = (address: string) =>
    plan(web({ ports: [{ name: 'tcp-80', protocol: 'tcp', port: 80, only: { address, port: 80 } }] }), {
      containers: [container('ready')],
      open: [],
    }).carried;
  expect(at('127.0.0.1')).toEqual([]);
  expect(at('10.0.0.3')).toMatchObject([{ own: [], others: ['10.0.0.3'] }]);
});

const denying = (match: string) =>
  ({ chain: 'DOCKER-USER', rules: [`-A DOCKER-USER ${match} -j DROP`], links }) as Firewall;

test("an entrance applies its own rules, and leaves those of the container's node to that", () => {
  const ports = { addresses, nodes: { b: { firewall: denying('-s 198.51.100.0/24') } } };
  const facts = { firewall: denying('-s 203.0.113.0/24') };
  const [carried] = plan(web({ replicas: [replicaOn('b')] }), { facts }, { ports }).carried;
  expect(carried?.denied).toEqual(spansOf('203.0.113.0/24'));
});

test("a rule for a node's own address also holds at the others", () => {
  const firewall = denying('-m conntrack --ctorigdst 10.0.0.1');
  const [carried] = plan(web(), { containers: [container('ready')], facts: { firewall }, firewall }).carried;
  expect(carried).toMatchObject({ denied: [], deniedOnLan: spansOf('10.0.0.0/24') });
});

test("the container's node needs each rule of the home that only a kernel can apply, under its own interface name", () => {
  const withSets = (device: string, ...sets: readonly string[]): Firewall => ({
    chain: 'DOCKER-USER',
    rules: sets.map((set) => `-A DOCKER-USER -i ${device} -m set --match-set ${set} src -j DROP`),
    links: [{ device, address: '10.0.0.1', clients: '0.0.0.0/0' }],
  });
  const ports = { addresses, nodes: { b: { firewall: withSets('eth0', 'bans', 'strangers') } } };
  const planWith = (firewall: Firewall) =>
    plan(web({ home: 'b' }), { containers: [container('ready')], facts: { firewall }, firewall }, { ports });
  expect(planWith(withSets('end0', 'bans'))).toMatchObject({
    carried: [],
    problems: [expect.stringMatching(/strangers/)],
  });
  expect(planWith(withSets('end0', 'bans', 'strangers'))).toMatchObject({
    carried: [{ port: 80 }],
    problems: [],
  });
});

test('for several replicas, a list of admitted clients is a problem, and a list of bans is none', () => {
  const { isSingle: _, ...balanced } = web();
  const problemsOf = (match: string) => plan(balanced, { facts: { firewall: denying(match) } }).problems;
  expect(problemsOf('-m set ! --match-set friends src')).toEqual([
    expect.stringMatching(/^service web cannot listen .*INPUT.*friends/),
  ]);
  expect(problemsOf('-m set --match-set bans src')).toEqual([]);
  expect(problemsOf('-s 203.0.113.0/24')).toEqual([]);
});

test('a rule for the number that a port had at home also holds for its new number', () => {
  const firewall = denying('-s 203.0.113.0/24 -m conntrack --ctorigdstport 79');
  const kept = {
    ports: [{ node: 'a', protocol: 'tcp', port: 79, target: { service: 'web', port: 'tcp-80' } } as const],
  };
  const given = { containers: [container('ready')], facts: { firewall }, firewall };
  const carried = plan(web({ home: 'a' }), given, { kept }).carried.find(({ port }) => port === 80);
  expect(carried?.denied).toEqual(spansOf('203.0.113.0/24'));
});

test("the shared address leads to a node's listener, unless orion uses that port", () => {
  const listening = [80, 443, 8_123].map((port) => ({ service: 'house', protocol: 'tcp' as const, port }));
  const { carried } = plan(web(), {}, { ports: { addresses, nodes: { c: { listening } } }, hasRoutes: true });
  expect(carried).toMatchObject([{ port: 8_123, way: { kind: 'node', address: '10.0.0.3' } }]);
});

const rulesetOf = (filter: readonly string[], nftables = {}) => ({ iptables: { filter }, nftables, own: [] });
const docker = [':DOCKER -', '-A FORWARD -j DOCKER-USER', '-A FORWARD -j DOCKER-FORWARD'];

test('the rule that accepts carried connections follows those of the user, and exists once', () => {
  const [appended = ''] = acceptanceChanges({ filter: [':FORWARD DROP'] }, true);
  expect(appended).toMatch(/^-A FORWARD .* -j ACCEPT$/);
  expect(acceptanceChanges({ filter: ['-A FORWARD -j ufw', appended] }, true)).toEqual([]);
  expect(acceptanceChanges({ filter: [appended, '-A FORWARD -j ufw'] }, true)).toEqual([
    appended.replace('-A', '-D'),
    appended,
  ]);
  expect(acceptanceChanges({ filter: [appended, ...docker] }, true)).toEqual([
    appended.replace('-A', '-D'),
    appended.replace('-A FORWARD', '-I DOCKER-FORWARD 1'),
  ]);
  expect(acceptanceChanges({ filter: [appended] }, false)).toEqual([appended.replace('-A', '-D')]);
});

test('a table that drops forwarded packets separates the bridges, but that of iptables does not', () => {
  const table = (chain: string) => [
    `chain ${chain} {`,
    'type filter hook forward priority filter; policy drop;',
  ];
  expect(separatesBridges(rulesetOf([], { 'ip filter': table('FORWARD') }))).toBe(false);
  expect(separatesBridges(rulesetOf([], { 'ip filter': table('forward') }))).toBe(true);
});

test("a table of the user that filters forwarded packets is an unknown rule, and a problem if it does not know orion's", () => {
  const hook = (policy: string) => [
    'chain forward {',
    `type filter hook forward priority filter; policy ${policy};`,
  ];
  const input = ['chain input {', 'type filter hook input priority filter; policy drop;'];
  const seen = (name: string, ...lines: readonly string[]) => {
    const ruleset = rulesetOf([], { [name]: lines });
    return [forwardFirewallOf(ruleset, links)?.rules.length ?? 0, blockingTablesOf(ruleset).length];
  };
  expect(seen('inet filter', ...input, ...hook('accept'))).toEqual([0, 0]);
  expect(seen('inet firewalld', ...hook('accept'), 'reject')).toEqual([0, 0]);
  expect(seen('ip crowdsec', ...hook('accept'), 'jump bans', 'chain bans {', 'ip saddr @bans drop')).toEqual([
    1, 0,
  ]);
  expect(seen('inet filter', ...hook('drop'), 'oifname "br-*" accept')).toEqual([1, 1]);
  expect(seen('inet filter', ...hook('drop'), 'ct status dnat accept')).toEqual([1, 0]);
});

test('rules that a flush has removed still count, and those that the user has removed do not', () => {
  const restricted = [...docker, '-A DOCKER-USER -s 203.0.113.0/24 -j DROP'];
  const firewall = new OwnFirewall(undefined);
  const see = (filter: readonly string[], wasFlushed = false) => {
    firewall.see({ ruleset: rulesetOf(filter), engine: 'docker', links, wasFlushed });
    return [firewall.live !== undefined, firewall.reported !== undefined];
  };
  expect([see(restricted), see([], true), see(docker), see(restricted), see(docker)]).toEqual([
    [true, true],
    [false, true],
    [false, true],
    [true, true],
    [false, false],
  ]);
  expect(firewall.isProxied).toBe(false);
});

test('a Docker that leaves iptables alone keeps its ports behind the chain INPUT', () => {
  const firewall = new OwnFirewall(undefined);
  firewall.see({ ruleset: rulesetOf([':INPUT DROP']), engine: 'docker', links, wasFlushed: false });
  expect(firewall).toMatchObject({ isProxied: true, reported: { chain: 'INPUT' } });
});

test('an upgrade leaves the ports that a firewall restricts behind it', () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-guarded-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const at = (publish: number) => web({ ports: [{ name: 'a', protocol: 'tcp', port: publish, publish }] });
  const before = new Map(Object.entries({ web: at(80), db: at(5_432) }));
  const now = new Map([...before, ['later', at(6_379)]]);
  recordGuarded(directory, before);
  recordGuarded(directory, now);
  const guarded = (ruleset: ReturnType<typeof rulesetOf>, services = now) =>
    guardedAmong(services, { directory, ruleset, links });
  const ufw = rulesetOf([':INPUT DROP', '-A INPUT -p tcp -m tcp --dport 80 -j ACCEPT']);
  expect(guarded(rulesetOf([]))).toEqual([]);
  expect(guarded(ufw)).toEqual(['db']);
  expect(guarded(rulesetOf([':INPUT DROP', '-A INPUT -i ens10 -j ACCEPT']))).toEqual(['web', 'db']);
  expect(
    guarded(rulesetOf([], { 'inet firewalld': ['type filter hook input priority 10', 'reject'] })),
  ).toEqual(['web', 'db']);
  const row = web({ replicas: [replicaOn('b')] });
  expect(plan(row, { facts: { guarded: ['web'] } }).carried).toEqual([]);
  const ports = { addresses, nodes: { b: { guarded: ['web'] } } };
  const { carried } = plan(
    web(),
    { containers: [container('ready')], facts: { guarded: ['web'] } },
    { ports },
  );
  expect(carried).toMatchObject([{ own: [], others: ['10.0.0.3'] }]);
  expect(guarded(ufw, new Map())).toEqual([]);
  expect(existsSync(join(directory, 'guarded-ports.json'))).toBe(false);
});

/** `d` is down, and had 10.0.0.4. */
const ofDead = (more: Partial<KeptRow> = {}) => ({
  address: undefined,
  keptAddresses: [
    { address: '10.0.0.4', node: 'd', alias: '192.88.99.1', state: 'active' as const, services: [], ...more },
  ],
});
const held = ['10.0.0.4'];
const waysAt = (address: string, ...given: Parameters<typeof plan>) =>
  plan(...given)
    .carried.filter(({ others }) => others.includes(address))
    .map(({ port, way }) => `${port} ${way.address}`);

test("a dead node's address is translated at the container, and passed on only by its holder", () => {
  const elsewhere = web({ replicas: [replicaOn('b')] });
  expect(waysAt('10.0.0.4', web(), { containers: [container('ready')] }, ofDead())).toEqual([
    '80 172.16.131.254',
  ]);
  expect(waysAt('10.0.0.4', elsewhere, {}, ofDead())).toEqual([]);
  expect(waysAt('10.0.0.4', elsewhere, { held }, ofDead())).toEqual(['80 10.0.0.2', '80 192.88.99.1']);
});

test('a removed machine that still runs has its address for itself', () => {
  const rows = ofDead({ state: 'pending', isRemoved: true });
  expect(waysAt('10.0.0.4', web(), { containers: [container('ready')] }, rows)).toEqual([]);
});

test('a port that is bound to a kept address is at no other', () => {
  const only = { address: '10.0.0.4', port: 80 };
  const row = web({ ports: [{ name: 'tcp-80', protocol: 'tcp', port: 80, only, target: 8_080 }] });
  const { carried } = plan(row, { containers: [container('ready')], open: [] }, ofDead());
  expect(carried.map(({ own, others }) => [own, others])).toEqual([[[], held]]);
});

test('the holder serves no port that the dead node has kept for another app', () => {
  const kept = { ports: [{ node: 'd', protocol: 'tcp' as const, port: 80 }] };
  const more = { held, containers: [container('ready')] };
  expect(waysAt('10.0.0.4', web(), more, { ...ofDead(), kept, hasRoutes: true })).toEqual([]);
});

test('the holder serves no port that has stayed behind the firewall of the dead node', () => {
  const rows = { ...ofDead(), ports: { addresses, nodes: { d: { guarded: ['web'] } } } };
  expect(waysAt('10.0.0.4', web({ replicas: [replicaOn('b')] }), { held }, rows)).toEqual([]);
});

test("the dead node's firewall holds at its address", () => {
  const firewall: Firewall = {
    chain: 'DOCKER-USER',
    rules: ['-A DOCKER-USER -s 10.0.0.99/32 -j DROP'],
    links,
  };
  const rows = { ...ofDead(), ports: { addresses, nodes: { d: { firewall } } } };
  const { carried } = plan(web(), { containers: [container('ready')] }, rows);
  const denials = carried.map(({ others, denied }) => [others.includes('10.0.0.4'), denied.length]);
  expect(denials).toEqual([
    [false, 0],
    [true, 1],
  ]);
});

test("a node's address leads to the apps that have left its network, unless a program has their port", () => {
  const listening = [
    { service: 'house', protocol: 'tcp' as const, port: 8_123 },
    { service: 'other', protocol: 'tcp' as const, port: 22 },
  ];
  const ports = { addresses, nodes: { b: { listening } } };
  const own = { ...ofDead({ address: '10.0.0.1', node: 'a', state: 'home', services: ['house'] }), ports };
  expect(waysAt('10.0.0.1', web(), {}, own)).toEqual(['8123 10.0.0.2']);
  expect(waysAt('10.0.0.1', web(), { taken: [{ protocol: 'tcp', port: 8_123 }] }, own)).toEqual([]);
  expect(waysAt('10.0.0.4', web(), { held, open: [] }, { ...ofDead(), ports })).toEqual([
    '8123 10.0.0.2',
    '22 10.0.0.2',
  ]);
});

test("the port of a program keeps the rules of the dead node, at that node's address and at its new one", () => {
  const listening = [{ service: 'web', protocol: 'tcp' as const, port: 8_123 }];
  const refused = (rule: string, own?: Firewall) => {
    const input: Firewall = { chain: 'INPUT', rules: [rule], dropsOthers: true, links };
    const rows = { ...ofDead(), ports: { addresses, nodes: { d: { input } } }, hasRoutes: true };
    const more = { held, facts: { listening, input: own }, routePorts: [80] };
    return plan(web({ ports: [], home: 'd' }), more, rows).carried.map(
      ({ port, own: [at], others, denied }) => [
        `${others[0] ?? at}:${port}`,
        ['10.0.0.2', '10.0.0.50', '203.0.113.9'].filter((client) => includesAddress(denied, client)),
      ],
    );
  };
  expect(refused('-A INPUT -s 10.0.0.0/24 -p tcp -m tcp --dport 8123 -j ACCEPT')).toEqual([
    ['10.0.0.4:8123', ['203.0.113.9']],
    ['10.0.0.4:80', ['10.0.0.50', '203.0.113.9']],
    ['10.0.0.1:8123', ['203.0.113.9']],
  ]);
  const bySet = '-A INPUT -m set --match-set friends src -j ACCEPT';
  expect(refused(bySet)[0]).toEqual(['10.0.0.4:8123', ['10.0.0.50', '203.0.113.9']]);
  expect(refused(bySet, { chain: 'INPUT', rules: [bySet], dropsOthers: true, links })).toEqual([
    ['10.0.0.4:8123', []],
    ['10.0.0.4:80', []],
  ]);
});

test('nodes whose cluster is on a VPN pass packets on in their LAN', () => {
  const ports = { addresses: { a: '100.64.0.1', b: '100.64.0.2' }, nodes: { b: { lan: '10.0.0.2' } } };
  const [way] = waysAt('10.0.0.4', web({ replicas: [replicaOn('b')] }), { held }, { ...ofDead(), ports });
  expect(way).toBe('80 10.0.0.2');
});
