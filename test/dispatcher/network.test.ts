import { expect, test, vi } from 'vitest';
import { Pacer } from '../../src/lib/pacer.ts';
import { privateClients } from '../../src/model/network/private-hosts.ts';
import type { Assignment, Route, Service } from '../../src/model/objects.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { digestOfRows } from '../../src/protocol/agent/network-digest.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { NetworkFeed } from '../../src/server/dispatcher/network-feed.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { clock as gatewayClock, joined, peer as gatewayPeer, useGateway } from './harness.ts';

useGateway();

type NetworkMessage = Extract<AgentDown, { type: 'network' }>;

const collected = dispatcherLimits.networkCollectMs;

function serviceWith(name: string, fields: Partial<Service['spec']>): Service {
  const row = serviceRow(name);
  return { ...row, spec: { ...row.spec, ...fields } };
}

const hello = serviceWith('hello', { ports: [{ name: 'http' }], publish: { http: { port: 3_000 } } });

function replica(index: number, status: Partial<Assignment['status']> = {}): Assignment {
  const row = assignmentRow(`hello-${index}`, { node: 'n1', index, state: 'running' });
  return { ...row, status: { ...row.status, ports: { http: 20_000 + index }, ...status } };
}

/** An agent's session as the feed sees it. */
class Told {
  network: string | undefined;
  isWritable = true;
  readonly texts: Buffer[] = [];
  sendText(text: string | Buffer): void {
    this.texts.push(Buffer.from(text));
  }
  take(): NetworkMessage[] {
    return this.texts.splice(0).map((text) => JSON.parse(text.toString()) as NetworkMessage);
  }
}

function feed(): { peer: FakeControlPlane; clock: FakeClock; feed: NetworkFeed } {
  const peer = new FakeControlPlane();
  const clock = new FakeClock();
  const made = new NetworkFeed({
    controlPlane: peer,
    clock,
    pacer: new Pacer(clock, dispatcherLimits.agentTurnMs),
  });
  peer.onChanges((_index, changes) => made.onChanges(changes));
  return { peer, clock, feed: made };
}

test('proxies learn of services with ports, of the replicas that are ready, and of changes once they are collected', () => {
  const { peer, clock, feed: network } = feed();
  peer.write({ after: hello }, { after: serviceRow('without-ports') }, { after: nodeRow('n1') });
  peer.write({ after: replica(0) }, { after: replica(1, { ready: false }) });
  const agent = new Told();
  network.begin(agent);
  clock.advance(collected);
  const ports = [{ name: 'http', protocol: 'tcp', port: 3_000, publish: 3_000 }];
  const first = { id: 'hello-0', index: 0, revision: 1, node: 'n1', ports: { http: 20_000 } };
  expect(agent.take()).toMatchObject([
    { complete: true, rows: { 'service/hello': { ports, replicas: [first] } } },
  ]);

  peer.write({ before: replica(1, { ready: false }), after: replica(1) });
  const stopping = { ...replica(0), spec: { ...replica(0).spec, desired: 'stopped' as const } };
  peer.write({ before: replica(0), after: stopping });
  expect(agent.take()).toEqual([]);
  clock.advance(collected);
  expect(agent.take()).toMatchObject([
    { complete: false, rows: { 'service/hello': { replicas: [{ id: 'hello-1' }] } } },
  ]);

  const n1 = nodeRow('n1');
  peer.write({ before: n1, after: { ...n1, status: { ...n1.status, proxy: { port: 7_000 } } } });
  const { metadata } = hello;
  const spec = { path: '/', service: 'hello', tls: 'off' };
  peer.write({ after: { kind: 'Route', metadata, spec, status: {} } satisfies Route });
  peer.write({ before: hello });
  clock.advance(collected);
  expect(agent.take()).toMatchObject([
    {
      rows: { 'node/n1': { address: '127.0.0.1', port: 7_000 }, 'route/hello': spec, 'service/hello': null },
    },
  ]);
});

test('an agent that takes nothing is told no changes, and all rows once it has room again', () => {
  const { peer, clock, feed: network } = feed();
  peer.write({ after: hello });
  const [slow, quick] = [new Told(), new Told()];
  for (const agent of [slow, quick]) network.begin(agent);
  clock.advance(collected);
  for (const agent of [slow, quick]) agent.take();
  slow.isWritable = false;
  for (const index of [0, 1]) {
    peer.write({ after: replica(index) });
    clock.advance(collected);
  }
  expect([slow.take().length, quick.take().length]).toEqual([0, 2]);
  slow.isWritable = true;
  clock.advance(collected);
  const replicas = [{ id: 'hello-0' }, { id: 'hello-1' }];
  expect(slow.take()).toMatchObject([{ complete: true, rows: { 'service/hello': { replicas } } }]);
});

test('an agent that has the rows from the leader before gets their version alone', () => {
  const { peer, clock, feed: network } = feed();
  peer.write({ after: hello }, { after: replica(0) });
  const first = new Told();
  network.begin(first);
  clock.advance(collected);
  const [{ rows } = { rows: {} }] = first.take();
  network.reset();
  peer.term = 4;
  const [known, other] = [new Told(), new Told()];
  known.network = digestOfRows(new Map(Object.entries(rows).map(([key, row]) => [key, JSON.stringify(row)])));
  for (const agent of [known, other]) network.begin(agent);
  clock.advance(collected);
  expect(known.take()).toMatchObject([{ version: { term: 4 }, complete: false, rows: {} }]);
  expect(other.take()).toMatchObject([{ complete: true, rows }]);
});

test('what an agent tells of its proxy is written once, and the newest after a pause', async () => {
  gatewayPeer.write({ after: nodeRow('n1') });
  const agent = await joined('n1');
  gatewayClock.advance(collected);
  await expect(agent.next('network')).resolves.toMatchObject({ complete: true, rows: {} });
  const proposed = (): unknown[] =>
    gatewayPeer.proposed.flatMap((body) => (body.kind === 'node.proxy' ? [body.proxy] : []));
  agent.say({ type: 'proxy', proxy: {} }); // as the state has it
  for (const port of [7_001, 7_002, 7_003]) agent.say({ type: 'proxy', proxy: { port } });
  agent.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 77, memory: 1 } });
  await expect.poll(() => Object.values(gatewayPeer.leaderStats.nodes()).at(0)?.cpu).toBe(77);
  expect(proposed()).toEqual([{ port: 7_001 }]);
  gatewayClock.advance(dispatcherLimits.proxyReportMs);
  expect(proposed()).toEqual([{ port: 7_001 }, { port: 7_003 }]);
});

test('a replica is told where the services are on which it depends', async () => {
  gatewayPeer.write(
    { after: serviceWith('web', { dependsOn: ['hello', 'without-ports', 'missing'] }) },
    { after: hello },
    { after: serviceRow('without-ports') },
    { after: assignmentRow('web-0', { node: 'n1', service: 'web' }) },
  );
  const agent = await joined('n1');
  const set = agent.received.find((message) => message.type === 'assignments');
  expect(set?.set?.[0]?.urls).toEqual({ hello: expect.stringMatching(/^http:\/\/127\.[\d.]+:3000$/) });
});

test('proxies hear at once that a sleeping service wakes', () => {
  const { peer, clock, feed: network } = feed();
  const asleep = serviceWith('hello', { ...hello.spec, replicas: 0, scale: { min: 0, max: 1 } });
  peer.write({ after: asleep });
  const agent = new Told();
  network.begin(agent);
  clock.advance(collected);
  expect(agent.take()).toMatchObject([{ rows: { 'service/hello': { onDemand: 'asleep' } } }]);
  peer.write({ before: asleep, after: { ...asleep, spec: { ...asleep.spec, replicas: 1 } } });
  clock.advance(1);
  expect(agent.take()).toHaveLength(1);
});

test('a row has the own numbers of each port, and no `publish` that an older proxy would open at all addresses', () => {
  const { peer } = feed();
  const ports = [
    { name: 'a', target: 80 },
    { name: 'b', target: 81, port: 9_000 },
    { name: 'c', target: 18_002 },
  ];
  const publish = { a: { port: 8_080, address: '127.0.0.1' }, b: { port: 8_080, address: '::1' } };
  peer.write({ after: serviceWith('web', { ports, publish }) });
  expect(networkRow('service/web', peer.view)).toEqual({
    ports: [
      { name: 'a', protocol: 'tcp', port: 8_080, only: publish.a, target: 80, aliases: [80] },
      { name: 'b', protocol: 'tcp', port: 18_001, only: publish.b, target: 81, aliases: [81, 9_000] },
      { name: 'c', protocol: 'tcp', port: 18_002 },
    ],
    replicas: [],
  });
});

test('the dashboard under a private host gets an `allow`', () => {
  const { peer } = feed();
  const spec = { host: 'orion.lan', path: '/', tls: 'auto', dashboard: true } as const;
  peer.write({ after: { kind: 'Route', metadata: hello.metadata, spec, status: {} } });
  expect(networkRow('route/hello', peer.view)).toEqual({ ...spec, allow: privateClients });
});

test('a node that becomes a witness learns that, and no row leads to it any more', () => {
  const { peer, clock, feed: network } = feed();
  const row = nodeRow('w');
  const node = { ...row, status: { ...row.status, proxy: { port: 8_060 } } };
  peer.write({ after: node });
  const agent = new Told();
  network.begin(agent);
  clock.advance(collected);
  expect(agent.take()[0]?.rows).toMatchObject({
    'node/w': {},
    'ports/all': { addresses: { w: row.status.address } },
  });
  peer.write({ before: node, after: { ...node, spec: { ...node.spec, witness: true } } });
  clock.advance(collected);
  const { rows = {} } = agent.take()[0] ?? {};
  expect(rows).toMatchObject({ 'node/w': null, 'witness/w': {} });
  expect(rows['ports/all']).not.toHaveProperty('addresses.w');
});

test('the internal networks of the engine follow the setting for strict isolation', () => {
  const { peer, clock, feed: network } = feed();
  const networks = [{ name: 'data', engine: 'create' as const, internal: true as const }];
  peer.write({ after: serviceWith('db', { app: 'shop', runtime: 'container', networks }) });
  const agent = new Told();
  network.begin(agent);
  clock.advance(collected);
  expect(agent.take()[0]?.rows['networks/all']).toHaveProperty('members.db.engine.0.internal', 'all');
  const metadata = { ...hello.metadata, name: 'orion-isolation' };
  peer.write({ after: { kind: 'Setting', metadata, spec: { data: 'off' }, status: {} } });
  clock.advance(collected);
  expect(agent.take()[0]?.rows['networks/all']).not.toHaveProperty('members.db.engine.0.internal', 'all');
});

test("the dashboard's peers follow the members", () => {
  const { peer, clock, feed: network } = feed();
  const place = { host: 'orion.example', path: '/', tls: 'auto' };
  const route: Route = {
    kind: 'Route',
    metadata: hello.metadata,
    spec: { ...place, dashboard: true },
    status: {},
  };
  peer.write({ after: route });
  const agent = new Told();
  network.begin(agent);
  const sent = (): unknown => {
    network.poll();
    clock.advance(collected);
    return agent.take().map(({ rows }) => rows);
  };
  expect(sent()).toEqual([
    {
      'route/hello': route.spec,
      'ports/all': { addresses: {}, nodes: {} },
      'api/peers': { urls: peer.peerApis() },
    },
  ]);
  expect(sent()).toEqual([]);
  vi.spyOn(peer, 'peerApis').mockReturnValue(['http://new:6060']);
  expect(sent()).toEqual([{ 'api/peers': { urls: ['http://new:6060'] } }]);
});
