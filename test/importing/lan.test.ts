// What an import makes of macvlan and ipvlan networks, fixed addresses on shared bridges, and files outside the project, and what
// an ejection writes for them. test/apps/lan.test.ts runs the result.

import { chmodSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { assumedCluster } from '../../src/cli/commands/adopt/subjects.ts';
import type { LoadOptions } from '../../src/importing/compose/load/project.ts';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import { ejectedProject } from '../../src/importing/eject/project.ts';
import type { NodeLans, UsedSubnet } from '../../src/model/network/lan-schema.ts';
import { parentFor } from '../../src/model/network/lan.ts';
import { privilegeOf } from '../../src/model/security/privileges.ts';
import { isOfMachine } from '../../src/model/services/system-paths.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const subnet = '192.168.1.0/24';
const external = { lan: { external: true } };
const ofEngine: UsedSubnet = {
  name: 'lan',
  driver: 'macvlan',
  subnet,
  gateway: '192.168.1.1',
  parent: 'eth0',
};
const defined = (pool: object = {}, more: object = {}): object => ({
  lan: {
    driver: 'macvlan',
    driver_opts: { parent: 'eth0' },
    ipam: { config: [{ subnet, ...pool }] },
    ...more,
  },
});

function imported(
  services: Record<string, object>,
  networks: object,
  options: Partial<LoadOptions> = {},
): ComposeApp {
  const complete = Object.entries(services).map(([name, one]) => [name, { image: 'app:1', ...one }]);
  const text = JSON.stringify({ services: Object.fromEntries(complete), networks });
  return new ComposeApp(folderWith({ 'compose.yaml': text }), options, assumedCluster);
}

const addressesOf = (app: ComposeApp): unknown =>
  app.manifest.services.map(({ spec }) => spec.container?.lan?.[0]?.address);

const isForAdmins = (app: ComposeApp): boolean =>
  privilegeOf(app.service('web'), { directories: [], inherited: [] }) !== undefined;

describe('a network of a LAN', () => {
  test('is the only one of its container, which needs the role admin', () => {
    const web = { mac_address: '02-AA-00-00-00-01', networks: { lan: { ipv4_address: '192.168.1.53' } } };
    const app = imported({ web }, defined());
    expect([app.edits, isForAdmins(app)]).toEqual([[], true]);
    expect(app.service('web').container).toMatchObject({
      network: 'none',
      lan: [{ subnet, gateway: '192.168.1.1', address: '192.168.1.53', mac: '02:aa:00:00:00:01' }],
    });
  });

  test('gives the others the addresses of their originals, or the first free ones of its range', () => {
    const services = {
      a: { networks: ['lan'] },
      b: { networks: ['lan'] },
      c: { networks: ['lan'] },
      d: { networks: { lan: { ipv4_address: '192.168.1.193' } } },
    };
    const pool = { ip_range: '192.168.1.192/29', aux_addresses: { host: '192.168.1.192' } };
    const app = imported(services, defined(pool), {
      formerAddresses: { b: ['172.18.0.2', '192.168.1.194'] },
    });
    expect(addressesOf(app)).toEqual([195, 194, 196, 193].map((last) => `192.168.1.${last}`));
    const full = imported(services, defined({ ip_range: '192.168.1.192/31' }));
    expect(full.edits).toEqual([expect.stringContaining('no free address')]);
  });

  test('that is external is as the engine has it, and takes the default route as under Docker', () => {
    const engineSubnets = [{ ...ofEngine, taken: ['192.168.1.2'] }];
    const app = imported(
      { web: { networks: ['lan', 'proxy'], ports: ['80:80'] } },
      { ...external, proxy: { external: true } },
      { engineSubnets },
    );
    expect(app.service('web')).toMatchObject({
      networks: [{ name: 'proxy' }],
      ports: [{ target: 80 }],
      container: { lan: [{ network: 'lan', address: '192.168.1.3', defaultRoute: true }] },
    });
    expect(app.service('web').publish).toBeUndefined();
  });

  test('with IPv6 gives each container an address of its own there', () => {
    const ipam = { config: [{ subnet }, { subnet: 'fd00:1::/64' }] };
    const app = imported(
      { web: { networks: ['lan'] } },
      defined({}, { driver: 'ipvlan', enable_ipv6: true, ipam }),
    );
    expect(app.service('web').container?.lan).toMatchObject([
      { driver: 'ipvlan', ipv6: { address: 'fd00:1::c0a8:102' } },
    ]);
  });

  test.each<[string, UsedSubnet[], object]>([
    ['its interface here', [], { driver_opts: { parent: 'enp1s0' } }],
    ['the network that exists', [{ ...ofEngine, name: 'home' }], { name: 'home', external: true }],
    [
      "not orion's, which goes with the app",
      [{ ...ofEngine, name: 'orion.lan-1', taken: ['192.168.1.2'] }],
      { driver: 'macvlan' },
    ],
    [
      "orion's, if others use that",
      [{ ...ofEngine, name: 'orion.lan-1', taken: ['192.168.1.9'] }],
      { external: true },
    ],
  ])('is ejected with %s', (_title, subnets, expected) => {
    const spec = imported({ web: { networks: ['lan'], runtime: 'runc' } }, defined()).service('web');
    const links = [{ device: 'enp1s0', address: '192.168.1.7/24' }];
    const storage = { binds: [], inlineFiles: [], devices: undefined, env: {} };
    const { files } = ejectedProject({
      name: 'app',
      services: [
        { name: 'web', spec, image: 'app:1', isImageLocal: false, hasImageCheck: false, ...storage },
      ],
      secrets: new Map(),
      kept: undefined,
      networks: { ofOthers: new Set(), existing: new Map(), subnets, links },
      containers: new Map(),
      movedPorts: [],
    });
    const read = (name: string): unknown => parse(files[name] ?? '', { logLevel: 'error' });
    expect(files['compose.yaml']).not.toContain('network_mode');
    expect(read('compose.yaml')).toMatchObject({ services: { web: { runtime: 'runc' } } });
    expect(read('compose.override.yaml')).toMatchObject({
      services: { web: { networks: { lan: { ipv4_address: '192.168.1.2' } } } },
      networks: { lan: expected },
    });
  });
});

test.each<[string, object, NodeLans['links'], string | undefined]>([
  [
    'one in the subnet',
    {},
    [
      { device: 'eth0', address: '10.0.0.2/24' },
      { device: 'eno2', address: '192.168.1.2/24' },
    ],
    'eno2',
  ],
  ['none of its name in another subnet', {}, [{ device: 'eth0', address: '10.0.0.2/24' }], undefined],
  ['one of its name without an address', {}, [{ device: 'eth0' }], 'eth0'],
  ['no Wi-Fi for macvlan', {}, [{ device: 'wlan0', address: '192.168.1.2/24', isWireless: true }], undefined],
  [
    'Wi-Fi for ipvlan',
    { driver: 'ipvlan' },
    [{ device: 'wlan0', address: '192.168.1.2/24', isWireless: true }],
    'wlan0',
  ],
  [
    'a VLAN that exists',
    { parent: 'eth0.20' },
    [{ device: 'eno1', address: '10.0.0.2/24' }, { device: 'eno2.20' }],
    'eno2.20',
  ],
  ['a new VLAN', { parent: 'eth0.20' }, [{ device: 'eno1', address: '10.0.0.2/24' }], 'eno1.20'],
  ['none for a routed subnet', { driver: 'ipvlan', mode: 'l3' }, [{ device: 'eth0' }], undefined],
])('the interface of a node is %s', (_title, fields, links, expected) => {
  const lan = { driver: 'macvlan', subnet, address: '192.168.1.53', parent: 'eth0', ...fields };
  expect(parentFor(lan, { links, networks: [] })).toBe(expected);
});

test('a fixed address that others name holds on an external bridge, and on an own one that they join', () => {
  const dns = { networks: { lan: { ipv4_address: '172.20.0.53' } } };
  const services = { dns, web: { dns: '172.20.0.53', networks: ['lan'] } };
  const guest = imported(services, external, { adapts: true });
  expect([guest.edits, guest.service('dns').networks]).toMatchObject([
    [],
    [{ engine: 'join', address: '172.20.0.53' }],
  ]);
  const own = { lan: { ipam: { config: [{ subnet: '172.20.0.0/24' }] } } };
  const engineSubnets = [
    { name: 'app_lan', driver: 'bridge', subnet: '172.20.0.0/24', isShared: true } as const,
  ];
  expect(imported(services, own, { adapts: true, engineSubnets }).service('dns').networks).toMatchObject([
    { engine: 'create', subnet: '172.20.0.0/24', address: '172.20.0.53' },
  ]);
});

test('the options that reach into the node need no edit, but the role admin', () => {
  const web = { runtime: 'runc', device_cgroup_rules: ['c 189:* rmw'], userns_mode: 'host', cgroup: 'host' };
  const app = imported({ web }, {});
  expect([app.edits, isForAdmins(app)]).toEqual([[], true]);
  expect(app.service('web').container).toMatchObject({
    runtime: 'runc',
    deviceRules: ['c 189:* rmw'],
    userns: 'host',
    cgroup: 'host',
  });
  expect(imported({ web: { runtime: 'runsc' } }, {}).edits).toEqual([
    expect.stringContaining('runtime: runsc'),
  ]);
});

describe('read-only files outside the project', () => {
  const onNode: Cluster = { ...assumedCluster, protection: { isAsked: true, localNode: 'pi-1' } };

  /** By target: whether the mount travels only for admins, or `stays`. */
  function fatesIn(cluster: Cluster): unknown {
    const root = folderWith({
      'shared/rules': 'a',
      'key.pem': 'b',
      '.ssh/id': 'c',
      'films/one': 'd',
      'app/compose.yaml': '',
    });
    chmodSync(join(root, 'key.pem'), 0o600);
    symlinkSync('/etc/passwd', join(root, 'users'));
    const sources = {
      rules: '../shared/rules',
      key: `${root}/key.pem`,
      ssh: `${root}/.ssh`,
      films: `${root}/films`,
      release: '/etc/os-release',
      users: `${root}/users`,
    };
    const volumes = Object.entries(sources).map(([name, source]) => `${source}:/${name}:ro`);
    writeFileSync(
      join(root, 'app/compose.yaml'),
      JSON.stringify({ services: { web: { image: 'app:1', volumes } } }),
    );
    const [web] = new ComposeApp(join(root, 'app'), {}, cluster).draft.services;
    const mounts = web?.get('mounts') as readonly { files?: string; target: string; privileged?: true }[];
    return Object.fromEntries(
      mounts.flatMap(({ files, target, privileged }) => (files ? [[target, privileged === true]] : [])),
    );
  }

  test('travel from a node, unlike libraries and files of the system, and keep the service from developers', () => {
    expect(fatesIn(onNode)).toEqual({ '/rules': true, '/key': true, '/ssh': true });
    const mountedFiles = [{ files: { digest: '', bytes: 1 }, target: '/key', privileged: true } as const];
    expect(
      privilegeOf({ runtime: 'container', mountedFiles }, { directories: [], inherited: [] }),
    ).toBeDefined();
  });

  test("do not include the machine's keys and passwords", () => {
    const paths = ['/etc/ssh', '/etc/shadow-', '/etc/sudoers.d/me', '/etc/ssh/ssh_config'];
    expect(paths.filter((path) => !isOfMachine(path))).toEqual(['/etc/ssh/ssh_config']);
  });

  test('stay if everyone could read them in the cluster, or if they are paths of another machine', () => {
    expect(fatesIn({ ...onNode, isSecure: false })).toEqual({ '/rules': true });
    expect(fatesIn(assumedCluster)).toEqual({ '/rules': false });
  });
});
