// Networks that several apps share, as Compose projects do. Such a network is only a set of names: each leads to the routed address
// of a service (service-address.ts), so it works on every node and never changes.
//
// W1. A container sees the names on its own networks. A name of its own app wins.
// W2. Of equal names, an admin's wins over a developer's, and then the older one.
// W3. A privileged app ignores the names that a developer has added: they could stand for any host that it trusts.
// W4. A developer does not reach a privileged app by joining one of its private networks, which are those without `engine`.
//
// A service has at most 256 networks and aliases in all, and the shared names of a cluster take at most 2 MiB.

import type { Service, ServiceSpec } from '../objects.ts';
import { gatewayIn } from './app-ranges.ts';
import type { NetworkName, SharedNetworks } from './shared-network-schema.ts';

type Member = SharedNetworks['members'][string];
type Claim = SharedNetworks['claims'][number];

/** Whether it is a container on the network of an app. */
export const canShare = ({ app, runtime, container }: ServiceSpec): boolean =>
  app !== undefined && runtime === 'container' && container?.network === undefined;

/** Compose allows underscores in the name of a project, which that of its app has as dashes. */
export const networkKeyOf = (name: string): string =>
  name.replace(/^[a-z0-9_-]+(?=_default$)/, (project) => project.replaceAll(/_+/g, '-'));

/** The names that `spec` asks for. Without `networks`, it is on the default network of its project, also under Compose's container name. */
export function wantedNames(service: string, spec: ServiceSpec): readonly Pick<Claim, 'network' | 'name'>[] {
  if (!canShare(spec)) return [];
  const { app, container, networks } = spec;
  const implied = { name: `${app}_default`, aliases: [...(container?.aliases ?? []), `${service}-1`] };
  return (networks ?? [implied]).flatMap(({ name: network, aliases = [] }) =>
    lowerCase([service, ...aliases]).map((name) => ({ network: networkKeyOf(network), name })),
  );
}

export const lowerCase = (names: readonly string[]): string[] => [
  ...new Set(names.map((name) => name.toLowerCase())),
];

/** Such a name could stand for a host outside the cluster. */
export const isDotted = (name: string): boolean => name.includes('.');

/**
 * Names without a record are on the app's own default network, and older than any other. Before level 4, a developer may have added
 * them, so the dotted ones count as a developer's (W3).
 */
export const networkNamesOf = ({ metadata, spec, status }: Service): readonly NetworkName[] =>
  canShare(spec)
    ? (status.networkNames ??
      wantedNames(metadata.name, spec).map(({ network, name }) =>
        Object.assign({ network, name, since: 0 }, isDotted(name) && { byDeveloper: true as const }),
      ))
    : [];

export const memberOf = ({ members }: SharedNetworks, service: string): Member | undefined =>
  Object.hasOwn(members, service) ? members[service] : undefined;

/** Whether `client` may follow `claim`, if no other name wins. */
export function sees(shared: SharedNetworks, client: Member, claim: Claim): boolean {
  const owner = memberOf(shared, claim.service);
  if (owner === undefined || owner.app === client.app || !client.networks.includes(claim.network))
    return false;
  if (client.isPrivileged === true && claim.byDeveloper === true) return false; // W3
  const isOpen = owner.engine?.some(({ name }) => networkKeyOf(name) === claim.network) === true;
  return owner.isPrivileged !== true || isOpen || client.byDeveloper?.includes(claim.network) !== true; // W4
}

/** The services of other apps, by the names under which the containers of `service` reach them. */
export function namesSeenBy(shared: SharedNetworks, service: string): ReadonlyMap<string, string> {
  const client = memberOf(shared, service);
  const names = new Map<string, string>();
  if (client === undefined) return names;
  const own = new Set(client.ownNames);
  for (const claim of shared.claims) {
    if (!own.has(claim.name) && !names.has(claim.name) && sees(shared, client, claim))
      names.set(claim.name, claim.service);
  }
  return names;
}

/**
 * The names that `service` must not have on the engine's `network`, if the engine's DNS server has no order among the networks of a
 * container: they could hide those of another member's own app (W1).
 */
export function hidingNames(
  shared: SharedNetworks | undefined,
  service: string,
  network: string,
): ReadonlySet<string> {
  const app = shared && memberOf(shared, service)?.app;
  const others = Object.values(shared?.members ?? {}).filter(
    (one) => one.app !== app && one.engine?.some(({ name }) => name === network),
  );
  return new Set(others.flatMap(({ ownNames }) => ownNames).filter((name) => name !== service));
}

/** A port that only the image exposes has a name such as `5432/tcp`, which no declared port can have. */
export const isExposedPort = (name: string): boolean => name.includes('/');

/** A TCP port that nothing declares, but on which a container was found to listen. */
export const foundPortOf = (port: number): string => `${port}/found`;

export const isFoundPort = (name: string): boolean => name.endsWith('/found');

export const exposedPortsOf = (exposed: readonly string[] = []): Record<string, number> =>
  Object.fromEntries(exposed.map((name) => [name, Number.parseInt(name, 10)]));

export const joinsEngine = ({ networks = [] }: Pick<ServiceSpec, 'networks'>): boolean =>
  networks.some(({ engine }) => engine !== undefined);

type Joined = NonNullable<ServiceSpec['networks']>[number];

export const writtenSubnetOf = ({
  subnet,
  gateway,
}: Pick<Joined, 'subnet' | 'gateway'>): { subnet: string; gateway: string } | undefined =>
  subnet === undefined ? undefined : { subnet, gateway: gateway ?? gatewayIn(subnet) };

export const namesAddresses = ({ networks = [] }: Pick<ServiceSpec, 'networks'>): boolean =>
  networks.some(({ subnet, address }) => (subnet ?? address) !== undefined);
