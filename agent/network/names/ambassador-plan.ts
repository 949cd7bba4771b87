// Decides which ambassadors this node has, and what each shows. Pure.
//
// A1. A service gets one on each of its networks on which a container of this node could ask for it.
// A2. It gets one once it runs on another node, and keeps that until it stops or starts here. So its routers and middlewares outlast a
//     failover, and a reboot without a quorum.
// A3. A proxy also reads the labels of containers with which it shares no network. Those get a network that only this machine reaches,
//     as a proxy on its network does. A service on its node's network is open to all anyway, and gets those of the proxy.
//     It gets no internal one, whose containers would reach that node through it.
// A4. One whose labels are withheld turns Traefik off, which may otherwise serve it by its default rule and without its middlewares.

import type { Ambassador, AmbassadorsRow } from '../../../src/model/network/ambassador-schema.ts';
import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import { hasProxyLabels, unlistedLabels } from '../../../src/model/network/proxy-labels.ts';
import { routedAddressOf } from '../../../src/model/network/service-address.ts';
import { isExposedPort, isFoundPort } from '../../../src/model/network/shared-networks.ts';
import type { KnownRows } from '../known-rows.ts';

/** Each costs a process of the engine. */
const ambassadorsMax = 256;

export interface Surroundings {
  readonly node: string;
  readonly rows: Pick<KnownRows, 'service' | 'compose' | 'ports' | 'sharedNetworks'>;
  /** The services whose containers run here, or are about to. */
  readonly local: ReadonlySet<string>;
  /** The services that have an ambassador. */
  readonly present: ReadonlySet<string>;
  /** By network of the engine: the apps of its containers, without ambassadors. One that orion does not run has none. */
  readonly clients: ReadonlyMap<string, readonly (string | undefined)[]>;
  /** A3: the name of that network. */
  readonly ownNetwork: string;
  /** The names that a service must not have on a network. */
  readonly hidingOf: (service: string, network: string) => ReadonlySet<string>;
}

export interface Wanted {
  readonly service: string;
  /** Compose's. Undefined if the service's own container has it. */
  readonly name: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  /** Such as `80/tcp`. A proxy takes one of these if no label names a port. */
  readonly exposed: readonly string[];
  readonly networks: Ambassador['networks'];
  /** Of all its networks, also those that it is not on now. */
  readonly names: Ambassador['networks'];
  /** Where its traffic goes. Undefined while a service on its node's network runs nowhere. */
  readonly destination: string | undefined;
}

export const proxiesHere = (
  { proxies }: AmbassadorsRow,
  { node, local }: Pick<Surroundings, 'node' | 'local'>,
): AmbassadorsRow['proxies'] => proxies.filter((one) => one.node === node || local.has(one.service ?? ''));

export function planAmbassadors(row: AmbassadorsRow, around: Surroundings): readonly Wanted[] {
  const readers = proxiesHere(row, around).filter(({ readsLabels }) => readsLabels);
  return Object.entries(row.services)
    .flatMap(([service, entry]) => wantedOf(service, entry, readers, around) ?? [])
    .slice(0, ambassadorsMax);
}

function wantedOf(
  service: string,
  { app, name, target, networks: all, listing, servedBy }: Ambassador,
  readers: AmbassadorsRow['proxies'],
  { node, rows, local, present, clients, ownNetwork, hidingOf }: Surroundings,
): Wanted | undefined {
  const { replicas = [], unready, onDemand } = rows.service(service) ?? {};
  const elsewhere = [...replicas, unready, rows.compose?.services[service]]
    .map((one) => one?.node)
    .find((one) => one !== undefined && one !== node);
  const isLocal = local.has(service);
  if (!isLocal && elsewhere === undefined && onDemand === undefined && !present.has(service))
    return undefined; // A2
  const names = all.map((one) => {
    const hiding = hidingOf(service, one.name);
    return Object.assign({}, one, { aliases: one.aliases.filter((alias) => !hiding.has(alias)) });
  });
  const own = readers.filter(({ id }) => servedBy?.includes(id) !== false);
  const shown = isLocal || (readers.length > 0 && own.length === 0) ? undefined : listing;
  const isAsked = (network: string): boolean => clients.get(network)?.some((one) => one !== app) === true;
  let networks = names.filter((one) => isAsked(one.name) && (!isLocal || one.isAbsent)); // A1
  if (networks.length === 0 && own.length > 0 && hasProxyLabels(shown?.labels)) {
    const ofProxies = (target === undefined ? own : []) // A3
      .flatMap((one) => one.networks)
      .filter((one) => isAsked(one) && !isInternal(one, rows));
    networks = [...new Set(ofProxies.length > 0 ? ofProxies : [ownNetwork])].map((one) => ({
      name: one,
      aliases: [],
    }));
  }
  if (networks.length === 0) return undefined;
  return {
    service,
    name: isLocal ? undefined : name,
    labels: shown?.labels ?? unlistedLabels(), // A4
    variables: shown?.variables ?? {},
    exposed: (rows.service(service)?.ports ?? [])
      .filter((port) => !isFoundPort(port.name))
      .map((port) => `${innerPortOf(port)}/${port.protocol}`),
    networks,
    names,
    destination: target === undefined ? rows.ports?.addresses[elsewhere ?? ''] : routedAddressOf(target),
  };
}

const isInternal = (network: string, { sharedNetworks }: Surroundings['rows']): boolean =>
  Object.values(sharedNetworks?.members ?? {}).some(({ engine = [] }) =>
    engine.some(({ name, internal }) => name === network && internal !== undefined),
  );

/** Its number in the container. */
export const innerPortOf = ({
  name,
  port,
  target,
  aliases,
}: NetworkRowOf['service']['ports'][number]): number =>
  isExposedPort(name) ? Number.parseInt(name, 10) : (target ?? aliases?.[0] ?? port);
