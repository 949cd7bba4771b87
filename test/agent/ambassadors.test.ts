// Which ambassadors a node has, and the parts from which they are made.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  planAmbassadors,
  type Surroundings,
  type Wanted,
} from '../../agent/network/names/ambassador-plan.ts';
import { idleProgram } from '../../agent/network/names/idle-image.ts';
import { listeningIn } from '../../agent/network/names/listening-ports.ts';
import type { Ambassador, AmbassadorsRow } from '../../src/model/network/ambassador-schema.ts';
import type { NetworkRowOf } from '../../src/model/network/network-rows.ts';
import { unlistedLabels, unlistedVariables } from '../../src/model/network/proxy-labels.ts';
import { routedAddressOf } from '../../src/model/network/service-address.ts';

const labels = { 'traefik.enable': 'true' };
const edge = { name: 'edge', aliases: ['blog'] };
const gate = { id: 'gate', service: 'gate', networks: ['edge'], readsLabels: true } as const;

interface Given extends Partial<Surroundings> {
  readonly entry?: Partial<Ambassador>;
  readonly isDown?: boolean;
  readonly sharedNetworks?: NetworkRowOf['networks'];
}

/** The service `blog` runs on n2, and its proxy on n1. */
function planOn1({ entry, isDown, sharedNetworks, ...around }: Given = {}): Wanted | undefined {
  const blog = {
    app: 'blog',
    name: 'blog-1',
    target: 'blog',
    networks: [edge],
    listing: { labels, variables: {} },
  };
  const row: AmbassadorsRow = {
    services: { blog: { ...blog, ...entry } },
    proxies: [{ ...gate, networks: ['edge'] }],
  };
  const service: NetworkRowOf['service'] = {
    ports: [
      { name: 'http', protocol: 'tcp', port: 8080, publish: 8080, target: 80 },
      { name: '53/udp', protocol: 'udp', port: 18_001, aliases: [53] },
      { name: '22/found', protocol: 'tcp', port: 18_278, aliases: [22] },
    ],
    replicas: isDown === true ? [] : [{ id: 'a', index: 0, revision: 1, node: 'n2', ports: {} }],
  };
  return planAmbassadors(row, {
    node: 'n1',
    rows: {
      service: () => service,
      compose: undefined,
      sharedNetworks,
      ports: { addresses: { n2: '10.0.0.2' }, nodes: {} },
    },
    local: new Set(['gate']),
    present: new Set(),
    clients: new Map([['edge', ['gate']]]),
    ownNetwork: 'own',
    hidingOf: () => new Set(),
    ...around,
  })[0];
}

test('a service of another node gets one, which exposes what its container does', () => {
  expect(planOn1()).toMatchObject({
    name: 'blog-1',
    labels,
    networks: [edge],
    exposed: ['80/tcp', '53/udp'],
    destination: routedAddressOf('blog'),
  });
});

test('it outlasts a failover, and gives way to the container itself', () => {
  expect(planOn1({ isDown: true })).toBeUndefined();
  expect(planOn1({ isDown: true, present: new Set(['blog']) })).toBeDefined();
  expect(planOn1({ local: new Set(['gate', 'blog']), present: new Set(['blog']) })).toBeUndefined();
});

test('a node on which no container could ask for it has none', () => {
  expect(planOn1({ local: new Set(), clients: new Map([['edge', ['blog']]]) })).toBeUndefined();
  expect(planOn1({ local: new Set(), clients: new Map([['edge', [undefined]]]) })).toBeDefined();
});

test("labels reach a proxy without a shared network, which opens only a service on its node's network to it", () => {
  expect(planOn1({ entry: { networks: [] } })?.networks).toMatchObject([{ name: 'own' }]);
  expect(planOn1({ entry: { networks: [], target: undefined } })).toMatchObject({
    networks: [{ name: 'edge' }],
    destination: '10.0.0.2',
  });
});

test("one that leads to a node's address is on no internal network", () => {
  const engine = [{ name: 'edge', aliases: [], creates: true, internal: 'this' as const }];
  const sharedNetworks = {
    members: { gate: { app: 'gate', networks: [], ownNames: [], engine } },
    claims: [],
  };
  const { networks } = planOn1({ entry: { networks: [], target: undefined }, sharedNetworks }) ?? {};
  expect(networks).toMatchObject([{ name: 'own' }]);
});

test.each<Partial<Ambassador>>([{ servedBy: ['n3/other'] }, { listing: undefined }])(
  'with %j, it has its names, and turns Traefik off',
  (entry) => {
    const { networks, labels: shown } = planOn1({ entry }) ?? {};
    expect([networks, shown]).toEqual([[edge], { 'traefik.enable': 'false' }]);
  },
);

test("a container that no proxy may serve loses such labels and variables, also its image's", () => {
  expect(
    unlistedLabels({ 'Traefik.Enable': 'true', caddy_1: 'a.test', owner: 'me' }, { caddy: 'b.test', b: '1' }),
  ).toEqual({ 'traefik.enable': 'false', caddy: '', owner: 'me' });
  expect(unlistedVariables({ A: '1' }, ['VIRTUAL_HOST=a.test'])).toEqual({ A: '1', VIRTUAL_HOST: '' });
});

test('the ports on which a container listens are those that its neighbours could reach', () => {
  const sockets = [
    '00000000:0BB8 0A',
    '0B00007F:9C41 0A',
    '020012AC:0050 0A',
    '020012AC:0051 01',
    `${'0'.repeat(32)}:1F90 0A`,
  ];
  const table = sockets.map(
    (one, at) => `   ${at}: ${one.replace(' ', ' 00000000:0000 ')} 00000000:00000000\n`,
  );
  expect(listeningIn(table.join(''))).toEqual([3_000, 80, 8_080]);
});

test.skipIf(process.platform !== 'linux')(
  'the program of an ambassador sleeps until it is killed',
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'orion-idle-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'idle'), idleProgram(), { mode: 0o755 });
    const child = spawn(join(directory, 'idle'));
    onTestFinished(() => void child.kill('SIGKILL'));
    await vi.waitFor(() => expect(readFileSync(`/proc/${child.pid}/stat`, 'latin1')).toContain('(idle) S'));
    child.kill('SIGKILL');
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
  },
);
