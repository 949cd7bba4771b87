// The nftables rules for two kinds of clients that strict isolation (../strict/rules.ts) does not limit: the processes of an app, known by
// their user, and previews. They run before any translation, so they see the address that the client has asked for.
//
// C1. A process reaches no closed service of another app: neither at its addresses, nor at the loopback ports of its replicas.
// C2. Neither kind reaches a container of another app at its own address.
// C3. A preview reaches no service outside `reaches`, not even at a published port. DNS and the ports of routes stay open.
// C4. For a process of a preview, the address of a service of production leads to the preview's own.

import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import {
  addressOfService,
  containerBridges,
  routedAddressOf,
  routedRange,
} from '../../../src/model/network/service-address.ts';
import { isExposedPort } from '../../../src/model/network/shared-networks.ts';

export interface Client {
  /** That of its processes. Undefined for the containers of a preview. */
  readonly uid: number | undefined;
  readonly isPreview: boolean;
  /** Those of its own containers. */
  readonly bridges: readonly string[];
  readonly reaches: readonly string[];
  /** Its own services, by the names of those of production. */
  readonly renamed: Readonly<Record<string, string>>;
}

export interface Targets {
  readonly services: ReadonlyMap<string, NetworkRowOf['service']>;
  readonly closed: readonly string[];
  /** The replicas of this node. */
  readonly local: readonly { readonly service: string; readonly ports: readonly number[] }[];
  /** Whether any of them is a container. */
  readonly hasContainers: boolean;
  /** The IPv4 addresses of the nodes, and the one that they share. */
  readonly nodes: readonly string[];
}

const publicPorts = new Set([53, 80, 443]);

/** The addresses of services begin at 127.16.0.0, and have their own ports. */
const loopback = ['ip daddr 127.0.0.0/12', 'ip6 daddr ::1'];

/** The body of a table of the family `inet`. Empty if there is nothing to limit. */
export function clientRulesOf(all: readonly Client[], targets: Targets): string {
  const clients = all.filter(
    ({ isPreview }) => isPreview || targets.closed.length > 0 || targets.hasContainers,
  );
  if (clients.length === 0) return '';
  const hasPreviews = clients.some(({ isPreview }) => isPreview);
  const chains = clients.map((client, at) => chainOf(`client_${at}`, rulesOf(client, targets)));
  const processes = clients.flatMap(({ uid }, at) =>
    uid === undefined ? [] : `meta skuid ${uid} goto client_${at}`,
  );
  const containers = clients.flatMap(({ uid, bridges }, at) =>
    uid === undefined ? matching('iifname', bridges.map(quoted), `goto client_${at}`) : [],
  );
  const translations = clients.flatMap((client) =>
    renamingsOf(client, targets).map(({ match, to }) => `meta skuid ${client.uid} ${match} dnat ip to ${to}`),
  );
  const closedPorts = targets.local.flatMap(({ service, ports }) =>
    targets.closed.includes(service) ? ports : [],
  );
  return [
    chainOf('refuse', ['meta l4proto tcp reject with tcp reset', 'reject']),
    chainOf('closed', [
      ...matching('ip daddr', targets.closed.flatMap(addressesOf), 'goto refuse'),
      ...loopback.flatMap((address) => toPorts(address, closedPorts, 'goto refuse')),
    ]),
    hasPreviews ? chainOf('production', productionRules(targets)) : '',
    ...chains,
    chainOf('output', ['type filter hook output priority -140', 'ct direction reply accept', ...processes]),
    containers.length === 0
      ? ''
      : chainOf('prerouting', [
          'type filter hook prerouting priority -140',
          'ct direction reply accept',
          ...containers,
        ]),
    translations.length === 0
      ? ''
      : chainOf('renamed', ['type nat hook output priority -135', ...translations]),
  ].join('\n');
}

function rulesOf(client: Client, targets: Targets): readonly string[] {
  const { isPreview, bridges, reaches } = client;
  const ownPorts = targets.local.flatMap(({ service, ports }) => (reaches.includes(service) ? ports : []));
  // A name can be chosen so that it has the address of another service.
  const all = isPreview ? targets.services.keys() : targets.closed;
  const taken = new Set([...all].filter((name) => !reaches.includes(name)).map(addressOfService));
  const isUnique = (name: string): boolean => !taken.has(addressOfService(name));
  const way = client.uid === undefined ? 'fib daddr oifname' : 'oifname';
  return [
    ...matching('ip daddr', reaches.filter(isUnique).flatMap(addressesOf), 'accept'),
    ...renamingsOf(client, targets).flatMap(({ match, name }) => (isUnique(name) ? `${match} accept` : [])),
    ...loopback.flatMap((address) => toPorts(address, ownPorts, 'accept')),
    isPreview ? 'jump production' : 'jump closed',
    'fib daddr type { local, broadcast, multicast } accept',
    ...matching(way, bridges.map(quoted), 'accept'),
    ...containerBridges.map((name) => `${way} "${name}" goto refuse`), // C2
  ];
}

/** Refuses all services, and their ports on the nodes (C3). */
function productionRules({ services, local, nodes }: Targets): readonly string[] {
  const rows = [...services.values()];
  const published = rows
    .flatMap(({ ports }) => ports)
    .flatMap(({ publish, only, count = 1 }) => {
      const first = publish ?? only?.port;
      return first === undefined ? [] : Array.from({ length: count }, (_, at) => first + at);
    });
  const ofReplicas = rows
    .flatMap(({ replicas }) => replicas)
    .flatMap(({ ports }) => Object.entries(ports))
    .flatMap(([name, port]) => (isExposedPort(name) ? [] : port));
  const all = [...published, ...ofReplicas, ...local.flatMap(({ ports }) => ports)];
  const guarded = all.filter((port) => !publicPorts.has(port));
  const machines = ['fib daddr type local', ...matching('ip daddr', nodes, '')];
  return [
    `ip daddr { 127.16.0.0-127.255.255.254, ${routedRange} } goto refuse`,
    ...machines.flatMap((address) => toPorts(address, guarded, 'goto refuse')),
  ];
}

/** C4. The proxy listens at `to`. */
function renamingsOf(
  { uid, renamed }: Client,
  { services }: Targets,
): readonly { match: string; name: string; to: string }[] {
  const numbersOf = (service: string, portName: string): readonly number[] => {
    const { port, aliases = [] } = services.get(service)?.ports.find(({ name }) => name === portName) ?? {};
    return port === undefined ? [] : [port, ...aliases];
  };
  return Object.entries(uid === undefined ? {} : renamed).flatMap(([known, name]) =>
    (services.get(name)?.ports ?? []).flatMap(({ name: portName, protocol, port }) =>
      [addressOfService, routedAddressOf].map((addressOf) => ({
        match: `ip daddr ${addressOf(known)} ${protocol} dport ${setOf([known, name].flatMap((one) => numbersOf(one, portName)))}`,
        name,
        to: `${addressOfService(name)}:${port}`,
      })),
    ),
  );
}

const addressesOf = (service: string): readonly string[] => [
  addressOfService(service),
  routedAddressOf(service),
];

const quoted = (name: string): string => `"${name}"`;

const setOf = (elements: readonly (string | number)[]): string => `{ ${[...new Set(elements)].join(', ')} }`;

/** No rule without elements. */
const matching = (
  field: string,
  elements: readonly (string | number)[],
  verdict: string,
): readonly string[] => (elements.length === 0 ? [] : [`${field} ${setOf(elements)} ${verdict}`]);

const toPorts = (address: string, ports: readonly number[], verdict: string): readonly string[] =>
  matching(
    `${address} meta l4proto { tcp, udp } th dport`,
    ports.toSorted((a, b) => a - b),
    verdict,
  );

const chainOf = (name: string, rules: readonly string[]): string =>
  `chain ${name} {\n  ${rules.join('\n  ')}\n}`;
