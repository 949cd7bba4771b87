// Decides which ports the kernel of this node carries, and where to. Pure. The proxy serves the rest.
//
// P1. A published port of a service with one container leads to that container as long as it runs, ready or not.
// P2. The kernel takes a port of this machine only if the proxy has it open. So it takes none from another program, and the proxy is
//     there whenever the rules are not.
// P3. The container's node also translates the addresses of the other nodes, and the shared one. These pass such packets on unchanged,
//     if the way is open (way-probe.ts). The response goes straight to the client.
// P4. The shared address also leads to the ports on which a container on its node's network listens, unless orion uses them.
// P5. A connection by name between two containers of this node takes the same way, once the target is ready. One to another node needs
//     the encryption of the proxies.

import { isIPv4 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { isLoopback } from '../../../src/lib/address.ts';
import { type Spans, union } from '../../../src/model/network/address-spans.ts';
import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import type { Firewall, PortFacts } from '../../../src/model/network/port-facts-schema.ts';
import {
  destinationOf,
  isKept,
  keptPortsOn,
  placesOf,
  type PortPlace,
  type PortRow,
} from '../../../src/model/network/port-places.ts';
import { restrictionOn, restrictionsOf, unmetAmong } from '../../../src/model/network/restrictions.ts';
import { routedAddressOf } from '../../../src/model/network/service-address.ts';
import type { KnownRows } from '../known-rows.ts';

type ServiceRow = NetworkRowOf['service'];
type Protocol = PortRow['protocol'];

/** A container of this node. */
export interface Container {
  readonly service: string;
  readonly revision: number;
  readonly condition: 'ready' | 'unready' | 'stopping';
  readonly address: string;
  /** In the container, by name. */
  readonly ports: Readonly<Record<string, number>>;
  /** The names of those that expect the PROXY protocol. */
  readonly proxyProtocol: readonly string[];
}

export interface Circumstances {
  readonly node: string;
  readonly rows: Pick<KnownRows, 'services' | 'kept' | 'ports' | 'address' | 'hasRoutes'>;
  /** What this node reports, which is newer than the rows. */
  readonly facts: PortFacts;
  /** The rules that its kernel has now. */
  readonly firewall: Firewall | undefined;
  /** P2: as the proxy reports them. */
  readonly open: readonly string[];
  /** The ports on which programs of this machine listen. A range leaves them out. */
  readonly taken: readonly { readonly protocol: Protocol; readonly port: number }[];
  readonly containers: readonly Container[];
  /** P3: the addresses of the nodes to which the way is open. */
  readonly reachable: ReadonlySet<string>;
  /** By service: the address of the node that had its container a moment ago. */
  readonly previous: ReadonlyMap<string, string>;
}

type Way =
  /** `previous` finishes the connections that it has. */
  | {
      readonly kind: 'container';
      readonly address: string;
      readonly port: number;
      readonly previous?: string;
    }
  /** `port`: at that node's own address, for clients on this machine. */
  | { readonly kind: 'node'; readonly address: string; readonly port: number | undefined }
  /** P4: to this node's own address. */
  | { readonly kind: 'host'; readonly address: string };

/** A port, or a range of them, in the kernel. */
export interface Carried {
  readonly protocol: Protocol;
  readonly port: number;
  readonly count: number;
  readonly except: readonly number[];
  /** The addresses of this machine that have it. */
  readonly own: 'all' | readonly string[];
  /** Further ones, while this machine does not have them. */
  readonly others: readonly string[];
  /** The clients that the firewall of the container's node would not refuse by itself. */
  readonly denied: Spans;
  /** With those that it would. Its rules may name its own address or interface, and a client on the LAN can call others. */
  readonly deniedOnLan: Spans;
  readonly way: Way;
}

/** P5. Of two entries with the same number, the first counts. One without `target` stays with the proxy. */
export interface Named {
  readonly address: string;
  readonly container: string;
  readonly ports: readonly { readonly port: number; readonly target: number | undefined }[];
}

export interface Plan {
  readonly carried: readonly Carried[];
  readonly named: readonly Named[];
  /** By service: the address of the other node that has its container. */
  readonly remote: ReadonlyMap<string, string>;
  /** One sentence for each. */
  readonly problems: readonly string[];
}

/** A container of this node, or the name of another node. */
type Location = Container | string;

export function planOf(given: Circumstances): Plan {
  const [carried, named, problems]: [Carried[], Named[], string[]] = [[], [], []];
  const remote = new Map<string, string>();
  for (const [service, row] of given.rows.services) {
    const location = row.isSingle === true ? locate(service, row, given) : undefined;
    if (location === undefined) continue;
    const address = typeof location === 'string' ? addressesIn(given).get(location) : undefined;
    if (address !== undefined) remote.set(service, address);
    if (typeof location !== 'string' && location.condition === 'ready') named.push(namedOf(row, location));
    for (const port of row.ports) {
      const result = carry({ service, row, port, location }, given);
      if (typeof result === 'string') problems.push(result);
      else carried.push(...result);
    }
  }
  return { carried: [...carried, ...ofHostNetworks(given)], named, remote, problems };
}

/** P1. A ready container is better than one that is not, and then one of this node. */
function locate(service: string, row: ServiceRow, { node, containers }: Circumstances): Location | undefined {
  const local = (condition: Container['condition']): Container | undefined =>
    newestOf(containers.filter((one) => one.service === service && one.condition === condition));
  const elsewhere = (replicas: ServiceRow['replicas']): string | undefined =>
    newestOf(replicas.filter((one) => one.node !== node))?.node;
  if (row.waitsForReady === true && row.replicas.length === 0) return undefined;
  return (
    local('ready') ??
    elsewhere(row.replicas) ??
    local('unready') ??
    elsewhere([row.unready ?? []].flat()) ??
    local('stopping')
  );
}

const newestOf = <T extends { readonly revision: number }>(all: readonly T[]): T | undefined =>
  all.toSorted((a, b) => b.revision - a.revision)[0];

function namedOf({ ports: all }: ServiceRow, container: Container): Named {
  const ports = all.filter(({ protocol }) => protocol === 'tcp');
  // The proxy counts the requests of a port for HTTP, and writes its access log.
  const targetOf = (name: string): number | undefined =>
    /^http(-|$)/.test(name) || container.proxyProtocol.includes(name) ? undefined : container.ports[name];
  return {
    address: routedAddressOf(container.service),
    container: container.address,
    ports: [
      ...ports.map(({ name, port }) => ({ port, target: targetOf(name) })),
      ...ports.flatMap(({ name, aliases = [] }) => aliases.map((port) => ({ port, target: targetOf(name) }))),
    ],
  };
}

interface Publication {
  readonly service: string;
  readonly row: ServiceRow;
  readonly port: PortRow;
  readonly location: Location;
}

const factsOn = (name: string, { node, facts, rows }: Circumstances): PortFacts | undefined =>
  name === node ? facts : rows.ports?.nodes[name];

/** By node. */
const addressesIn = ({ rows }: Circumstances): ReadonlyMap<string, string> =>
  new Map(Object.entries(rows.ports?.addresses ?? {}).filter(([, address]) => isIPv4(address)));

/** Returns a problem if a firewall closes the port here. */
function carry(publication: Publication, given: Circumstances): readonly Carried[] | string {
  const { port, location } = publication;
  const { node, rows } = given;
  const places = new Map(
    [...new Set([node, ...addressesIn(given).keys()])].map((one) => [one, placesOn(one, publication, given)]),
  );
  const numbers = new Set([...places.values()].flat().map((place) => place.port));
  if (numbers.size === 0) return [];

  const way = wayOf(publication, places, given);
  const denials = denialsOf(publication, way !== undefined, given);
  if (typeof denials === 'string') return denials;
  if (way === undefined) return [];
  const isLocal = typeof location !== 'string';
  return [...numbers].flatMap((number): readonly Carried[] => {
    const { protocol, count = 1 } = port;
    const placesAt = (one: string): readonly PortPlace[] =>
      (places.get(one) ?? []).filter((place) => place.port === number);
    const own = ownAddresses(protocol, placesAt(node), given);
    // An entrance serves the shared address like its own. The container's node serves whatever the holder passes on.
    const { address: shared, holder = node } = rows.address ?? {};
    const entrances = isLocal ? [...addressesIn(given)].filter(([one]) => one !== node) : [];
    if (shared !== undefined) entrances.push([isLocal ? holder : node, shared]);
    const others = entrances
      .filter(([one, address]) => covers(placesAt(one), address))
      .map(([, address]) => address);
    const except = given.taken
      .filter((one) => one.protocol === protocol && one.port > number && one.port < number + count)
      .map((one) => one.port);
    return own.length + others.length === 0
      ? []
      : [{ protocol, port: number, count, except, own, others, ...denials, way }];
  });
}

/** Returns a problem if a rule cannot be applied (W3 of restrictions.ts). `hasWay`: false if the proxy would serve the port. */
function denialsOf(
  { service, row: { home }, port, location }: Publication,
  hasWay: boolean,
  given: Circumstances,
): Pick<Carried, 'denied' | 'deniedOnLan'> | string {
  const { node, rows, facts, firewall } = given;
  const host = typeof location === 'string' ? location : node;
  const { homePort, ...destination } = destinationOf(service, port, { home, kept: rows.kept });
  const restrictions = restrictionsOf(
    (one) => factsOn(one, given),
    { service, home, nodes: [node, host] },
    { ...destination, homePort },
  );
  const applied = restrictionOn(
    host === node ? { ...facts, firewall } : factsOn(host, given),
    service,
    destination,
  );
  const refusal = `service ${service} cannot listen on ${port.protocol.toUpperCase()} port ${destination.port} on this machine`;
  const unmet = unmetAmong(restrictions, applied);
  if (unmet !== undefined)
    return `${refusal}: the firewall of ${unmet.node} restricts that port, and ${host}, which runs the service, does not. Add these rules there: ${unmet.rules}`;
  const unknown = hasWay ? undefined : unmetAmong(restrictions, undefined);
  if (unknown !== undefined)
    return `${refusal}: its proxy would have to serve that port, and cannot apply these firewall rules of ${unknown.node}: ${unknown.rules}`;
  const all = restrictions.map((one) => one.denied);
  return {
    denied: union(...all.filter((one) => !isDeepStrictEqual(one, applied?.denied))),
    deniedOnLan: union(...all),
  };
}

/** Without those that another program has there. None if they stay behind its firewall (guarded.ts). */
function placesOn(node: string, { service, port }: Publication, given: Circumstances): readonly PortPlace[] {
  const { held = [], guarded = [] } = factsOn(node, given) ?? {};
  if (guarded.includes(service)) return [];
  return placesOf(service, port, keptPortsOn(given.rows.kept, [node]))
    .filter(({ address = '0.0.0.0' }) => isIPv4(address) && !isLoopback(address))
    .filter(
      (place) =>
        node === given.node || !held.some((one) => one.protocol === port.protocol && one.port === place.port),
    );
}

const covers = (places: readonly PortPlace[], address: string | undefined): boolean =>
  places.some((one) => [undefined, '0.0.0.0', address].includes(one.address));

/** The addresses at which the proxy has these places open (P2). */
function ownAddresses(
  protocol: Protocol,
  places: readonly PortPlace[],
  { open }: Circumstances,
): Carried['own'] {
  const hosts = open.flatMap((socket) => {
    const [kind, host = '', port] = socket.split(' ');
    return kind === protocol && places.some((one) => one.port === Number(port)) ? [host] : [];
  });
  if (!hosts.includes('any') && !hosts.includes('0.0.0.0'))
    return hosts.filter((host) => isIPv4(host) && covers(places, host));
  return covers(places, undefined) ? 'all' : places.flatMap(({ address }) => address ?? []);
}

function wayOf(
  { service, row, port, location }: Publication,
  places: ReadonlyMap<string, readonly PortPlace[]>,
  given: Circumstances,
): Way | undefined {
  if (typeof location !== 'string') {
    const target = location.ports[port.name];
    if (target === undefined || location.proxyProtocol.includes(port.name)) return undefined;
    const previous = given.previous.get(service) ?? '';
    const way = { kind: 'container', address: location.address, port: target } as const;
    return given.reachable.has(previous) ? { ...way, previous } : way;
  }
  const address = addressesIn(given).get(location) ?? '';
  const replica = [...row.replicas, row.unready].find((one) => one?.node === location);
  if (!given.reachable.has(address) || replica?.proxyProtocol?.includes(port.name) === true) return undefined;
  const there = places.get(location)?.find((one) => covers([one], address));
  return { kind: 'node', address, port: there?.port };
}

/** P4. Of two services that listen on one port, the first by name gets it. */
function ofHostNetworks(given: Circumstances): readonly Carried[] {
  const { node, rows, reachable } = given;
  if (rows.address === undefined) return [];
  const { address: shared, holder } = rows.address;
  const used = [
    ...keptPortsOn(rows.kept, [holder]),
    ...[...rows.services.values()].flatMap(({ ports }) =>
      ports.flatMap(({ protocol, publish, only, count }) => {
        const place = only ?? (publish === undefined ? undefined : { port: publish });
        return place === undefined ? [] : { node, protocol, count, ...place };
      }),
    ),
    ...(rows.hasRoutes ? [80, 443] : []).map((port) => ({ node, protocol: 'tcp' as const, port })),
  ];
  const listeners = [...addressesIn(given)]
    .flatMap(([name, address]) =>
      (factsOn(name, given)?.listening ?? []).map((one) => ({ listener: one, name, address })),
    )
    .toSorted((a, b) => (`${a.listener.service} ${a.name}` < `${b.listener.service} ${b.name}` ? -1 : 1));
  return listeners.flatMap(({ listener: { protocol, port }, name, address }): readonly Carried[] => {
    if (isKept(used, { protocol, port, address: shared })) return [];
    used.push({ node, protocol, port });
    if (name !== node && !reachable.has(address)) return [];
    const way: Way = name === node ? { kind: 'host', address } : { kind: 'node', address, port };
    return [
      {
        protocol,
        port,
        count: 1,
        except: [],
        own: [shared],
        others: [shared],
        denied: [],
        deniedOnLan: [],
        way,
      },
    ];
  });
}
