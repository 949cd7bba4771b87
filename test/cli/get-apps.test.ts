// `orion get apps`: the URLs of an app, and the protection of its data.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { protectHint } from '../../src/views/apps/survival.ts';
import { FakeApi } from './fake-api.ts';
import { node, service, volume } from './objects.ts';
import { orion } from './terminal.ts';

const pi = node('pi-1', '10.0.0.1');
const rootless = { ...pi, status: { ...pi.status, proxy: { routePorts: { http: 8080, https: 8443 } } } };
const down = { ...pi, status: { ...pi.status, state: 'down' } };

/** Kinds that are not listed get 404, as from peers of earlier releases. */
async function appOf(
  spec: Partial<ServiceSpec>,
  others: Readonly<Record<string, readonly object[]>>,
): Promise<unknown> {
  const web = service('web');
  const lists = { services: [{ ...web, spec: { ...web.spec, ...spec } }], nodes: [pi], ...others };
  const api = await FakeApi.start(
    Object.fromEntries(
      Object.entries(lists).map(([kind, items]) => [
        `GET /api/${kind}`,
        { body: { items, resourceVersion: '7' } },
      ]),
    ),
  );
  const { stdout } = await orion(['get', 'apps', '-o', 'json', '--peers', api.url]);
  return (JSON.parse(stdout) as { items: unknown[] }).items[0];
}

const route = (spec: object): object => ({
  kind: 'Route',
  metadata: { name: 'r' },
  spec: { service: 'web', path: '/', tls: 'auto', ...spec },
});
const shared = (state: string): object => ({
  kind: 'Address',
  spec: { address: '10.0.0.9' },
  status: { state, holder: 'pi-1' },
});
const published = (target: number, more: object = {}): Partial<ServiceSpec> => ({
  ports: [{ name: 'main', target }],
  publish: { main: { port: 3000, ...more } },
});
const withUdp = (target: number): Partial<ServiceSpec> => ({
  ports: ['main', 'datagrams'].map((name) => ({ name, target })),
  publish: { main: { port: 3000 }, datagrams: { port: 3000, protocol: 'udp' } },
});

test.each([
  [['https://a.example/'], {}, { routes: [route({ host: 'a.example' })] }],
  [['https://a.example:8443/'], {}, { routes: [route({ host: 'a.example' })], nodes: [rootless] }],
  [
    ['http://10.0.0.9/shop'],
    {},
    { routes: [route({ tls: 'off', path: '/shop' })], addresses: [shared('active')] },
  ],
  [['http://10.0.0.1:3000', 'https://*.example/'], published(80), { routes: [route({ host: '*.example' })] }],
  [['http://10.0.0.9:3000'], published(80), { addresses: [shared('active')] }],
  [['http://10.0.0.1:3000'], published(80), { addresses: [shared('pending')] }],
  [['http://[fd00::2]:3000'], published(80), { nodes: [down, node('pi-2', 'fd00::2')] }],
  [['tcp://127.0.0.1:3000'], published(5432, { address: '127.0.0.1' }), {}],
  [['udp://10.0.0.1:3000'], published(53, { protocol: 'udp' }), {}],
  [['tcp://10.0.0.1:3000'], published(139), {}],
  [['tcp://10.0.0.1:3000'], published(51_413), {}],
  [['https://10.0.0.1:3000', 'udp://10.0.0.1:3000'], withUdp(443), {}],
  [['tcp://10.0.0.1:3000', 'udp://10.0.0.1:3000'], withUdp(22_000), {}],
  [[], published(80), { nodes: [down] }],
])('the URLs %j', async (urls, spec, others) => {
  expect(await appOf(spec, others)).toMatchObject({ urls });
});

const copies = [{ node: 'pi-1' }];
const attached = { backup: { to: 'nas' } };

test.each([
  ['no copy, no backup', {}, { copies: [{ node: 'gone' }] }],
  ['copied, no backup', {}, { copies, backup: {} }],
  ['copied, no backup yet', attached, { copies }],
  ['copied, backed up', attached, { copies, backup: {} }],
  ['copied, backed up, at risk', attached, { copies, backup: {}, warnings: ['overdue'] }],
  ['unavailable', {}, { copies, outage: 'its node is down' }],
])('data that is "%s"', async (protection, spec, status) => {
  const volumes = [{ ...volume('db'), spec, status: { phase: 'ready', ...status } }];
  expect(await appOf({ volumes: [{ volume: 'db' }] }, { volumes })).toMatchObject({
    protection,
  });
});

const homes = { jellyfin: 'pi-2', lidarr: 'pi-1', radarr: 'pi-2', sonarr: 'pi-2' };

/** Each app uses a directory of its node. */
async function mediaStack(first: typeof pi): Promise<Record<string, string>> {
  const apps = Object.entries(homes).map(([name, home]) => {
    const message = `/srv/${name} is a directory of ${home}, and is not copied`;
    const verdict = { survives: 'no', obstacles: [{ kind: 'directory', message, hint: protectHint }] };
    return {
      metadata: { name },
      status: { ...verdict, nodes: [home], services: [name], volumes: [], losses: [] },
    };
  });
  const isLost = first.status.state === 'down';
  const unplaced = { type: 'Placed', status: 'False', reason: 'NoNode', message: '' };
  const serviceOf = (name: string): object => {
    const { spec, status, ...rest } = service(name);
    const counts =
      isLost && name === 'lidarr' ? { running: 0, ready: 0, conditions: [unplaced] } : { ready: 3 };
    return { ...rest, spec: { ...spec, volumes: [{ volume: name }] }, status: { ...status, ...counts } };
  };
  const services = Object.keys(homes).map(serviceOf);
  const outage = isLost ? { outage: 'its node is down' } : {};
  const volumes = [volume('lidarr', { usedBy: ['lidarr'], ...outage })];
  const api = await FakeApi.start(
    Object.fromEntries(
      Object.entries({ apps, services, volumes, nodes: [first, node('pi-2', '10.0.0.2')] }).map(
        ([kind, items]) => [`GET /api/${kind}`, { body: { items, resourceVersion: '7' } }],
      ),
    ),
  );
  return { NO_COLOR: '1', ORION_PEERS: api.url };
}

test.each([80, 45])('at %i columns, each fix is given once', async (columns) => {
  const env = await mediaStack(pi);
  const { stdout } = await orion(['get', 'apps'], env, {}, { isTerminal: true, columns });
  expect(stdout.split('\n').filter((line) => line.length > columns)).toEqual([]);
  expect(stdout).toMatch(/^jellyfin, lidarr, radarr, sonarr:\n/m);
  expect(stdout.split('`orion start FILE --protect`')).toHaveLength(2);
  const piped = await orion(['get', 'apps'], env);
  expect(piped.stdout.match(/ is a directory of pi-\d, and is not copied$/gm)).toHaveLength(4);
});

test('a terminal gets a dead machine as the cause, in place of the obstacles', async () => {
  const env = await mediaStack(down as typeof pi);
  const { stdout } = await orion(['get', 'apps'], env, {}, { isTerminal: true, columns: 80 });
  expect(stdout).toMatch(/^lidarr +waits for pi-1 [^]*^The machine pi-1 is down.* `orion status`/m);
  expect(stdout).not.toMatch(/OBSTACLE|--protect/);
  expect((await orion(['get', 'apps'], env)).stdout).toMatch(/^lidarr +unplaced .* is not copied$/m);
});
