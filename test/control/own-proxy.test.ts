// Where the apps around a user's proxy run, and which ports their first machine keeps.

import { expect, test } from 'vitest';
import { keptPortsKey } from '../../src/model/network/network-rows.ts';
import { proxyKindOfProgram } from '../../src/model/network/own-proxies.ts';
import { hostsSetting } from '../../src/model/network/setting-names.ts';
import { adoptedLabel } from '../../src/model/volumes/conversion.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { AppWorld } from './app-world.ts';

async function wait(world: AppWorld): Promise<void> {
  for (let second = 0; second < 20; second += 1) await world.tick(1_000);
  await world.settle();
}

test('a proxy without a published port is an entrance only with an address in the LAN', () => {
  const program = { image: 'nginx-proxy-manager', network: undefined, ports: [], words: [] };
  expect([false, true].map((isOnLan) => proxyKindOfProgram({ ...program, isOnLan }))).toEqual([
    undefined,
    'names',
  ]);
});

test('an app does not go back to a proxy under Compose', async () => {
  const world = new AppWorld();
  const hosts = { n3: { proxies: [{ app: 'traefik', serves: ['shop'] }] } };
  world.run({ kind: 'setting.put', name: hostsSetting, data: JSON.stringify(hosts) });
  await world.deployApp({ web: { labels: { [adoptedLabel]: 'n3' } } });
  await world.pullPlug('n3');
  world.connect('n3');
  await wait(world);
  expect(world.where()).toEqual(['web@n1']);
});

test("a proxy for the engine's socket follows the Traefik that reads through it", async () => {
  const world = new AppWorld();
  const networks = [{ name: 'socket', engine: 'join' }];
  const mounts = [{ source: '/var/run/docker.sock', target: '/var/run/docker.sock' }];
  const at = (node: string): object => ({ networks, labels: { [adoptedLabel]: node } });
  await world.deployApp(
    { socket: { image: 'docker-socket-proxy', mounts, ...at('n1') } },
    { name: 'socket' },
  );
  await world.deployApp({ gate: { image: 'traefik:3', ...at('n3') } }, { name: 'gate' });
  await wait(world);
  expect(['socket', 'gate'].map((name) => world.running(name)[0]?.spec.node)).toEqual(['n3', 'n3']);
});

test.for([
  ['n3', true],
  ['n1', false],
] as const)('adopted on %s, an app has the port that n3 keeps for its name: %s', async ([node, isOwn]) => {
  const world = new AppWorld();
  const host = { ports: [{ app: 'shop', port: 8080 }] };
  world.run({ kind: 'setting.put', name: hostsSetting, data: JSON.stringify({ n3: host }) });
  const ports = [{ name: 'tcp', target: 80, publish: 8080 }];
  await world.deployApp({ web: { labels: { [adoptedLabel]: node }, ports } });
  const target = { service: 'web', port: 'tcp' };
  expect(networkRow(keptPortsKey, world.lab.state)).toEqual({
    ports: [{ node: 'n3', protocol: 'tcp', port: 8080, ...(isOwn && { target }) }],
  });
});
