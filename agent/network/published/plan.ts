// Decides which ports the kernel of this node carries, and where to. Pure. The proxy serves the rest.
//
// P1. A published port of a service with one container leads to that container as long as it runs, ready or not.
// P2. The kernel takes a port of this machine only if the proxy has it open. So it takes none from another program, and the proxy is
//     there whenever the rules are not.
// P3. The container's node also translates the addresses of the other nodes, and the shared one. These pass such packets on unchanged,
//     if the way is open (way-probe.ts). The response goes straight to the client.
// P4. The shared address also leads to the ports on which a container on its node's network listens, unless orion uses them. So does a
//     kept address. While its machine has it, that holds only for the services that have run there.
// P5. A connection by name between two containers of this node takes the same way, once the target is ready. One to another node needs
//     the encryption of the proxies.
// P6. A kept address has the ports and the firewall rules of its node, also while that is down. Its holder passes them on like its own.
// P7. The node of a program refuses the clients that its former machine, or that of the called address, would (W4 of restrictions.ts).

import { isIPv4 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { isLoopback } from '../../../src/lib/address.ts';
import type { KeptRow } from '../../../src/model/network/address-schema.ts';
import {
  allAddresses,
  type Spans,
  spansOf,
  union,
  without,
} from '../../../src/model/network/address-spans.ts';
import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import type { Firewall, PortFacts } from '../../../src/model/network/port-facts-schema.ts';
import {
  destinationOf,
  isKept,
  keptPortsOn,
  placesAt,
  placesOf,
  type PortPlace,
  type PortRow,
} from '../../../src/model/network/port-places.ts';
import {
  inputRestrictionsOf,
  restrictionOn,
  restrictionsOf,
  unmetAmong,
} from '../../../src/model/network/restrictions.ts';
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
  readonly rows: Pick<KnownRows, 'services' | 'kept' | 'ports' | 'address' | 'keptAddresses' | 'hasRoutes'>;
  /** P6: the kept addresses at which this node answers in place of another. */
  readonly held: readonly string[];
  /** What this node reports, which is newer than the rows. */
  readonly facts: PortFacts;
  /** The rules that its kernel has now. */
  readonly firewall: Firewall | undefined;
  /** P2: as the proxy reports them. */
  readonly open: readonly string[];
  readonly routePorts: readonly number[];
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
  /** To an address of this machine: its own (P4), or an alias (P6). */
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
  /** No machine has those (P6). */
  readonly isVacant?: boolean;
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
    if (row.isSingle !== true)
      problems.push(...row.ports.flatMap((port) => balancedProblemOf(service, port, given) ?? []));
    const location = row.isSingle === true ? locate(service, row, given) : undefined;
    if (location === undefined) continue;
    const address = typeof location === 'string' ? addressesIn(given).get(location) : undefined;
    if (address !== undefined) remote.set(service, address);
    if (typeof location !== 'string' && location.condition === 'ready') named.push(namedOf(row, location));
    for (const port of row.ports) {
      const publication = { service, row, port, location };
      const result = carry(publication, given);
      if (typeof result === 'string') problems.push(result);
      else
        carried.push(
          ...result,
          ...given.rows.keptAddresses.flatMap((one) => carryAt(one, publication, given)),
        );
    }
  }
  const held = given.rows.keptAddresses.filter(({ address }) => given.held.includes(address));
  carried.push(
    ...entrancesIn(given).flatMap((one) => ofHostNetworks(one, given)),
    ...held.flatMap((one) => ofProxy(one, given)),
    ...ofOwnAddress(given),
  );
  return { carried, named, remote, problems };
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

const factsOn = (
  name: string,
  { node, facts, rows }: Pick<Circumstances, 'node' | 'facts' | 'rows'>,
): PortFacts | undefined => (name === node ? facts : rows.ports?.nodes[name]);

/** By node: its address in the LAN. */
export const addressesIn = (
  given: Pick<Circumstances, 'node' | 'facts' | 'rows'>,
): ReadonlyMap<string, string> =>
  new Map(
    Object.entries(given.rows.ports?.addresses ?? {})
      .map(([name, address]) => [name, factsOn(name, given)?.lan ?? address] as const)
      .filter(([, address]) => isIPv4(address)),
  );

/** Returns a problem if a firewall closes the port here. */
function carry(publication: Publication, given: Circumstances): readonly Carried[] | string {
  const { port, location } = publication;
  const { node, rows } = given;
  const places = placesByNode(publication, given);
  const numbers = new Set([...places.values()].flat().map((place) => place.port));
  if (numbers.size === 0) return [];

  const way = wayOf(publication, places, given);
  const denials = denialsOf(publication, { hasWay: way !== undefined, called: node }, given);
  if (typeof denials === 'string') return denials;
  if (way === undefined) return [];
  const isLocal = typeof location !== 'string';
  return [...numbers].flatMap((number): readonly Carried[] => {
    const { protocol, count = 1 } = port;
    const placesOfNode = (one: string): readonly PortPlace[] =>
      (places.get(one) ?? []).filter((place) => place.port === number);
    const own = ownAddresses(protocol, placesOfNode(node), given);
    // An entrance serves the shared address like its own. The container's node serves whatever the holder passes on.
    const { address: shared, holder = node } = rows.address ?? {};
    const entrances = isLocal ? [...addressesIn(given)].filter(([one]) => one !== node) : [];
    if (shared !== undefined) entrances.push([isLocal ? holder : node, shared]);
    const others = entrances
      .filter(([one, address]) => covers(placesOfNode(one), address))
      .map(([, address]) => address);
    const except = given.taken
      .filter((one) => one.protocol === protocol && one.port > number && one.port < number + count)
      .map((one) => one.port);
    return own.length + others.length === 0
      ? []
      : [{ protocol, port: number, count, except, own, others, ...denials, way }];
  });
}

/** Whether this node leads a port at a kept address (P6), apart from the addresses that `carry` knows. */
function leadsAt(
  { address, node: owner, state, isRemoved }: KeptRow,
  isLocal: boolean,
  given: Circumstances,
): boolean {
  const isKnown = addressesIn(given).get(owner) === address;
  if (owner === given.node) return !isLocal && !isKnown;
  if (given.held.includes(address)) return !isLocal || !isKnown;
  // The kernel of a node passes packets on while its agent is down. A removed machine may run other programs there.
  return isLocal && !isKnown && (state === 'active' || isRemoved !== true);
}

function carryAt(kept: KeptRow, publication: Publication, given: Circumstances): readonly Carried[] {
  const { address, node: owner, state } = kept;
  if (!leadsAt(kept, typeof publication.location !== 'string', given)) return [];
  const way = wayOf(publication, placesByNode(publication, given), given);
  const denials = denialsOf(publication, { hasWay: true, called: owner }, given);
  if (way === undefined || typeof denials === 'string') return [];
  const { protocol, count = 1 } = publication.port;
  const common = {
    protocol,
    count,
    except: [],
    own: [],
    others: [address],
    isVacant: state === 'active',
    ...denials,
    way,
  };
  return placesOn(owner, publication, given)
    .filter((place) => covers([place], address))
    .filter((place) => owner !== given.node || ownAddresses(protocol, [place], given).length > 0) // P2
    .map(({ port }) => Object.assign({ port }, common));
}

const placesByNode = (
  publication: Publication,
  given: Circumstances,
): ReadonlyMap<string, readonly PortPlace[]> =>
  new Map(
    [...new Set([given.node, ...addressesIn(given).keys()])].map((one) => [
      one,
      placesOn(one, publication, given),
    ]),
  );

const refusalOf = (service: string, { protocol, port }: Pick<Carried, 'protocol' | 'port'>): string =>
  `service ${service} cannot listen on ${protocol.toUpperCase()} port ${port} on this machine`;

/** For several containers: whether the proxy refuses clients that the firewall of this node may admit (W5 of restrictions.ts). */
function balancedProblemOf(service: string, port: PortRow, given: Circumstances): string | undefined {
  if (port.target === undefined || placesOn(given.node, { service, port }, given).length === 0)
    return undefined;
  const destination = destinationOf(service, port, { home: undefined, kept: undefined });
  const restriction = restrictionOn(given.facts, service, destination);
  if (restriction === undefined || isDeepStrictEqual(restriction.deniedAsStrangers, restriction.denied))
    return undefined;
  return `${refusalOf(service, destination)} for the clients that its firewall lists, since the proxy serves that port. For that port, move these rules to the chain INPUT of each node: ${restriction.unknownRules.join('; ')}`;
}

/** Returns a problem if a rule cannot be applied (W3 of restrictions.ts). `hasWay`: false if the proxy would serve the port. */
function denialsOf(
  { service, row: { home }, port, location }: Publication,
  { hasWay, called }: { readonly hasWay: boolean; readonly called: string },
  given: Circumstances,
): Pick<Carried, 'denied' | 'deniedOnLan'> | string {
  const { node, rows, facts, firewall } = given;
  const host = typeof location === 'string' ? location : node;
  const { homePort, ...destination } = destinationOf(service, port, { home, kept: rows.kept });
  const restrictions = restrictionsOf(
    (one) => factsOn(one, given),
    { service, home, nodes: [called, node, host] },
    { ...destination, homePort },
  );
  const applied = restrictionOn(
    host === node ? { ...facts, firewall } : factsOn(host, given),
    service,
    destination,
  );
  const refusal = refusalOf(service, destination);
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
function placesOn(
  node: string,
  { service, port }: Pick<Publication, 'service' | 'port'>,
  given: Circumstances,
): readonly PortPlace[] {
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

/** P6: the ports that the proxy serves at a held address, also if the kernel has no way to their container. */
function ofProxy(kept: KeptRow, given: Circumstances): readonly Carried[] {
  const { rows, open, routePorts } = given;
  const { address, node, alias } = kept;
  // Only the firewall of that machine restricts a guarded port (guarded.ts).
  const { held = [], guarded = [] } = factsOn(node, given) ?? {};
  const published = [...rows.services].flatMap(([service, { ports }]) =>
    ports
      .filter(({ count }) => count === undefined && !guarded.includes(service))
      .flatMap((row) =>
        placesAt(kept, service, row, rows.kept).map(({ port }) => ({
          protocol: row.protocol,
          port,
          denied: [],
        })),
      ),
  );
  const ofRoutes = (rows.hasRoutes ? routePorts : [])
    .map((port) => ({ protocol: 'tcp' as const, port }))
    .filter((one) => !isKept(keptPortsOn(rows.kept, [node]), { ...one, address }))
    .map((one) => Object.assign(one, { denied: deniedBy([node], one, given) }));
  return [...published, ...ofRoutes]
    .filter(({ protocol, port }) => !held.some((one) => one.protocol === protocol && one.port === port))
    .filter(({ protocol, port }) =>
      [alias, 'any', '0.0.0.0'].some((at) => open.includes(`${protocol} ${at} ${port}`)),
    )
    .map((one) =>
      ofProgram(one, {
        own: [],
        others: [address],
        way: { kind: 'host', address: alias },
        denied: one.denied,
      }),
    );
}

/** The firewall of its own machine applies by itself. */
const ofProgram = (
  { protocol, port }: Pick<Carried, 'protocol' | 'port'>,
  rest: Pick<Carried, 'own' | 'others' | 'way' | 'denied'>,
): Carried => ({ protocol, port, count: 1, except: [], deniedOnLan: [], ...rest });

/** P7: the clients that the machines `others` refuse. The nodes stand for such a machine itself, so they pass. */
function deniedBy(
  others: readonly (string | undefined)[],
  port: Pick<Carried, 'protocol' | 'port'>,
  given: Circumstances,
): Spans {
  const factsOf = (one: string): PortFacts | undefined => factsOn(one, given);
  const nodes = others.filter((one): one is string => one !== undefined && one !== given.node);
  const required = inputRestrictionsOf(factsOf, nodes, port);
  const [applied] = inputRestrictionsOf(factsOf, [given.node], port);
  const denied = unmetAmong(required, applied) ? allAddresses : union(...required.map((one) => one.denied));
  return without(denied, union(...Array.from(addressesIn(given).values(), spansOf)));
}

/** P7 at the address of this node, where a client needs no translation. */
function ofOwnAddress(given: Circumstances): readonly Carried[] {
  const { node, rows, facts } = given;
  const address = addressesIn(given).get(node);
  return (facts.listening ?? []).flatMap((listener) => {
    const denied = deniedBy([rows.services.get(listener.service)?.home], listener, given);
    return address === undefined || denied.length === 0
      ? []
      : ofProgram(listener, { own: [address], others: [], way: { kind: 'host', address }, denied });
  });
}

/** An address that leads to containers on the networks of nodes (P4). */
interface Entrance {
  readonly address: string;
  /** The node whose kept ports count there. */
  readonly node: string | undefined;
  /** Whether this node receives its clients. */
  readonly isHere: boolean;
  /** These come first. */
  readonly services: readonly string[];
  /** Its own machine has it, so it leads only to `services`, and takes no port from a program there. */
  readonly isAtHome: boolean;
}

function entrancesIn({ node, rows, held }: Circumstances): readonly Entrance[] {
  const { address: shared, holder } = rows.address ?? {};
  return [
    ...(shared === undefined
      ? []
      : [{ address: shared, node: holder, isHere: true, services: [], isAtHome: false }]),
    ...rows.keptAddresses.map(({ address, node: owner, state, services }) => {
      const isHeld = held.includes(address);
      const isAtHome = owner === node || (!isHeld && state !== 'active');
      return { address, node: owner, isHere: isHeld || owner === node, services, isAtHome };
    }),
  ];
}

/** P4. Of two services that listen on one port, the first by name gets it. */
function ofHostNetworks(entrance: Entrance, given: Circumstances): readonly Carried[] {
  const { node, rows, reachable, taken, routePorts } = given;
  const { address: at, services, isAtHome } = entrance;
  const ofOwner = entrance.node === node ? taken : (factsOn(entrance.node ?? '', given)?.listening ?? []);
  const used = [
    ...keptPortsOn(rows.kept, [entrance.node]),
    ...[...rows.services.values()].flatMap(({ ports }) =>
      ports.flatMap(({ protocol, publish, only, count }) => {
        const place = only ?? (publish === undefined ? undefined : { port: publish });
        return place === undefined ? [] : { node, protocol, count, ...place };
      }),
    ),
    ...(rows.hasRoutes ? routePorts : []).map((port) => ({ node, protocol: 'tcp' as const, port })),
    ...(isAtHome ? ofOwner : []).map(({ protocol, port }) => ({ node, protocol, port })),
  ];
  const listeners = [...addressesIn(given)]
    .filter(([name]) => name !== entrance.node || at === rows.address?.address)
    .flatMap(([name, address]) =>
      (factsOn(name, given)?.listening ?? []).map((listener) => {
        const isFirst = services.includes(listener.service);
        return { listener, name, address, isFirst, order: `${Number(!isFirst)} ${listener.service} ${name}` };
      }),
    )
    .filter(({ isFirst }) => isFirst || !isAtHome)
    .toSorted((a, b) => (a.order < b.order ? -1 : 1));
  return listeners.flatMap(({ listener, name, address }): readonly Carried[] => {
    const { protocol, port } = listener;
    if (isKept(used, { protocol, port, address: at })) return [];
    used.push({ node, protocol, port });
    if (name !== node && !(entrance.isHere && reachable.has(address))) return [];
    const way: Way = name === node ? { kind: 'host', address } : { kind: 'node', address, port };
    const owners = [
      rows.services.get(listener.service)?.home,
      at === rows.address?.address ? undefined : entrance.node,
    ];
    const denied = name === node ? deniedBy(owners, listener, given) : [];
    return [ofProgram(listener, { own: [at], others: [at], way, denied })];
  });
}
