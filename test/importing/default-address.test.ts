// Ports that name no address are only as open as Docker makes them: in an import, and in the containers that are adopted.

import { expect, test } from 'vitest';
import type { LoadOptions } from '../../src/importing/compose/load/project.ts';
import { type Cluster, remoteCluster } from '../../src/importing/compose/translate/app.ts';
import { portsOf } from '../../src/importing/containers/facts.ts';
import type { Host, Inspected } from '../../src/importing/containers/inspected.ts';
import { dataFactsOf } from '../../src/model/data-facts.ts';
import { bindingOption } from '../../src/model/network/default-address.ts';
import { servicePorts } from '../../src/model/network/published-ports.ts';
import { Lab } from '../state/lab.ts';
import { appOf, ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const empty = remoteCluster({ isSecure: true, settings: [], volumes: [], mountSources: [] });
const ports = ['8101:80', '0.0.0.0:8102:80'];
const bound = (address: string): object => ({ driver_opts: { [bindingOption]: address } });

const addressesOf = (app: ComposeApp, title = 'web'): readonly (string | undefined)[] =>
  servicePorts(app.service(title)).map(({ address }) => address);

test.each<[string, object, object, string | undefined]>([
  ['the default network', {}, { default: bound('127.0.0.1') }, '127.0.0.1'],
  ['all addresses', {}, { default: bound('0.0.0.0') }, undefined],
  ['the first network by name', { networks: ['b', 'a'] }, { a: bound('::1'), b: {} }, '::1'],
  ['a network that is no gateway', { networks: ['a', 'b'] }, { a: {}, b: bound('127.0.0.1') }, undefined],
  [
    'one behind an internal network',
    { networks: ['a', 'b'] },
    { a: { internal: true }, b: bound('::1') },
    '::1',
  ],
  ['one with priority', { networks: { a: {}, b: { gw_priority: 1 } } }, { a: {}, b: bound('::1') }, '::1'],
])('driver_opts for %s', (_, service, networks, address) => {
  expect(addressesOf(appOf({ web: { ports, ...service } }, { networks }))).toEqual([address, '0.0.0.0']);
});

test('an option that is no address is refused', () => {
  expect(() => appOf({ web: { ports } }, { networks: { default: bound('${LAN}') } })).toThrow(
    'not an IP address',
  );
});

const engineWith = (networks: Readonly<Record<string, string | undefined>>): Cluster => ({
  ...empty,
  engineAddresses: {
    networks: Object.entries(networks).map(([name, address]) => ({ name, address })),
    ofNewNetworks: '127.0.0.1',
  },
});

test.each<[string, object, Record<string, string | undefined>, string | undefined]>([
  ['has been removed', {}, {}, '127.0.0.1'],
  ['is older than the default', {}, { app_default: undefined }, undefined],
  ['is the default bridge', { network_mode: 'bridge' }, { bridge: '192.0.2.1' }, '192.0.2.1'],
])('the engine decides for a new service whose network %s', (_, service, networks, address) => {
  expect(addressesOf(appOf({ web: { ports, ...service } }, {}, engineWith(networks)))).toEqual([
    address,
    '0.0.0.0',
  ]);
});

function start(lab: Lab, services: object, options: Partial<LoadOptions> = {}, cluster = empty): ComposeApp {
  const data = dataFactsOf({ voters: 3, services: [...lab.state.services.values()], volumes: [] });
  const app = new ComposeApp(folderWith({ 'compose.yaml': JSON.stringify({ services }) }), options, {
    ...cluster,
    data,
  });
  expect(lab.run({ kind: 'manifest.apply', manifests: [app.manifest], prune: false })).toMatchObject({
    kind: 'applied',
  });
  return app;
}

test.each<[string, Partial<LoadOptions>, Cluster, string]>([
  ['an adoption', { defaultAddresses: { web: '127.0.0.1' } }, empty, '127.0.0.1'],
  ['an adoption on IPv6', { defaultAddresses: { web: '::' } }, empty, '::'],
  ['a start on the host', {}, engineWith({}), '127.0.0.1'],
])(
  'after %s, a start from elsewhere opens neither that port nor a new one',
  (_, options, cluster, address) => {
    const lab = new Lab();
    const web = { image: 'app:1', ports: ['8101:80'] };
    expect(addressesOf(start(lab, { web }, options, cluster))).toEqual([address]);
    const before = lab.service('app-web');
    const again = start(lab, { web, added: { ...web, ports: ['8103:80'] } });
    expect(lab.service('app-web')).toEqual(before);
    expect(addressesOf(again, 'added')).toEqual([address]);
  },
);

test('a service that is open stays so when its file is started on such a host', () => {
  const lab = new Lab();
  const web = { image: 'app:1', ports: ['8101:80'] };
  start(lab, { web });
  expect(addressesOf(start(lab, { web }, {}, engineWith({})))).toEqual([undefined]);
});

const bindingsOf = (texts: readonly string[]): object => ({
  '80/tcp': texts.map((text) => ({ HostIp: text.split(' ')[0], HostPort: text.split(' ')[1] })),
});

test.each([
  ['the usual default', [' 81'], ['0.0.0.0 81', ':: 81'], [' 81']],
  ['loopback', [' 81'], ['127.0.0.1 81'], ['127.0.0.1 81']],
  ['IPv6 alone', [' 81'], [':: 81'], [':: 81']],
  ['a random port', [' '], ['0.0.0.0 32768', ':: 32768'], [' 32768']],
  ['a random port on loopback', [' '], ['127.0.0.1 32768'], ['127.0.0.1 32768']],
  ['a random port that names IPv6', [':: '], [':: 32768'], [':: 32768']],
  ['all exposed ports', [], ['127.0.0.1 32768'], ['127.0.0.1 32768']],
  [
    'a port that names all addresses',
    ['0.0.0.0 81', ' 82'],
    ['0.0.0.0 81', '127.0.0.1 82'],
    ['0.0.0.0 81', '127.0.0.1 82'],
  ],
  ['a container that is stopped', [' 81'], [], ['127.0.0.1 81']],
])('the ports of a container with %s', (_, requested, actual, expected) => {
  const container = {
    HostConfig: { PortBindings: bindingsOf(requested) },
    NetworkSettings: { Ports: bindingsOf(actual), Networks: { bridge: {} } },
  } as unknown as Inspected;
  const host = {
    networks: [{ Name: 'bridge', Options: { [bindingOption]: '127.0.0.1' } }],
  } as unknown as Host;
  expect(portsOf(container, host).map(({ address, published }) => `${address} ${published}`)).toEqual(
    expected,
  );
});
