// The network of a container, and the namespaces that it shares.
//
// O1. `container.network` decides. Without it, a container of an app is on the app's network, and any other on the engine's default
//     bridge. One that has ports, but none with a `target`, uses the node's network like a process, and listens on PORT itself.
// O2. On a bridge, its declared ports are published on loopback only, for the proxy and the health checks.
// O3. An isolated container publishes nothing, and knows only the names of its own app (I1 of ../isolated.ts).
// O4. It also joins the networks of its LANs. With `network: none`, it has only those (lan-networks.ts).

import { jobNameOf } from '../../../src/model/jobs/jobs.ts';
import { sharesLoopback, withFormerNetwork } from '../../../src/model/network/client-source.ts';
import { hasLan, macOf } from '../../../src/model/network/lan.ts';
import { hostOfService } from '../../../src/model/network/service-address.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { joinedServiceOf } from '../../../src/model/services/container-options.ts';
import { type EngineKind, isPodmanBefore } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { isolatedApp } from '../isolated.ts';
import type { BodyPart } from './body-part.ts';
import type { ProvidedLan } from './lan-networks.ts';

type Ports = Readonly<Record<string, number>>;

/** The ids of running containers, by the service that `service:NAME` names. */
type Owners = Readonly<Record<string, string>>;

/** The part of the settings of an endpoint that asks for an address. */
export interface FixedAddress {
  readonly IPAMConfig: { readonly IPv4Address: string };
  readonly MacAddress: string;
}

export interface NetworkOptions {
  readonly assigned: Assigned;
  readonly ports: Ports;
  readonly engine: EngineKind;
  /** The name of its app's network, if it is on that. */
  readonly appNetwork: string | undefined;
  /** On that network. Absent: the engine chooses one. */
  readonly address?: FixedAddress | undefined;
  /** By network: the settings of its endpoints in LANs. */
  readonly lans?: Readonly<Record<string, Readonly<Record<string, unknown>>>> | undefined;
  /** The node's address as the container sees it. Needed only if `needsGateway`. */
  readonly gateway: string | undefined;
  readonly owners: Owners;
  /** The names of services, as `HOST:IP`. On the node's network it may have them from the node's own file. */
  readonly serviceHosts: readonly string[];
  /** A hook's container answers under no name of its service. */
  readonly isHook: boolean;
}

/** O1: whether it is on a bridge. */
export const hasOwnNetwork = (workload: Workload): boolean =>
  withFormerNetwork(workload).container?.network === undefined && !sharesLoopback(workload);

/** The ports as seen inside the container. */
export const innerPorts = ({ ports: declared }: Pick<Workload, 'ports'>, ports: Ports): Ports => ({
  ...ports,
  ...Object.fromEntries(
    declared.flatMap(({ name, target }) => (target === undefined ? [] : [[name, target] as const])),
  ),
});

export const needsGateway = ({ container }: Workload, engine: EngineKind): boolean =>
  engine.podman !== undefined && (container?.extraHosts ?? container?.dns) !== undefined;

export function networkPart(options: NetworkOptions): BodyPart {
  const { assigned, owners, appNetwork } = options;
  const { workload } = assigned;
  const { network = 'host', pid, ipc, hostname, uts } = workload.container ?? {};
  const modeOf = (mode: string): string => {
    const owner = joinedServiceOf(mode);
    return owner === undefined ? mode : `container:${owners[owner]}`;
  };
  const ipcMode = ipc ?? (workload.app === undefined ? undefined : 'shareable');
  const { host: resolver, warnings = [] } = resolverPart(options);
  const host = { ...resolver, PidMode: pid && modeOf(pid), IpcMode: ipcMode && modeOf(ipcMode) };
  if (!hasOwnNetwork(workload)) {
    const [first] = Object.keys(options.lans ?? {}); // O4
    const config = { Hostname: hostname, ...(first !== undefined && endpointsPart(options, {})) };
    return { config, host: { ...host, NetworkMode: first ?? modeOf(network) } };
  }
  const PortBindings = workload.app === isolatedApp ? {} : bindingsOf(options); // O3
  const replica = `${assigned.service.replace('/', '-')}-${assigned.index}`.slice(0, 63);
  return {
    config: {
      Hostname: options.isHook || uts !== undefined ? undefined : (hostname ?? replica),
      ExposedPorts: Object.fromEntries(Object.keys(PortBindings).map((inner) => [inner, {}])),
      ...(appNetwork !== undefined &&
        endpointsPart(options, { [appNetwork]: { Aliases: aliasesOf(options), ...options.address } })),
    },
    host: { ...host, NetworkMode: appNetwork, PortBindings },
    warnings: [...warnings, ...missingUrls(options)],
  };
}

/** O4. Docker publishes ports only on the network that it takes as the gateway, so with ports, lan-start.ts moves the default route. */
export const endpointsOf = (lans: readonly ProvidedLan[], { ports }: Workload): NetworkOptions['lans'] =>
  Object.fromEntries(
    lans.map(({ name, driver, address, ipv6, mac, aliases, defaultRoute }) => [
      name,
      {
        Aliases: aliases,
        IPAMConfig: { IPv4Address: address, IPv6Address: ipv6?.address },
        MacAddress: driver === 'macvlan' ? (mac ?? macOf(address)) : undefined,
        GwPriority: defaultRoute === true && ports.length === 0 ? 1 : -1,
      },
    ]),
  );

/** Docker before 25 creates a container on only one network. Later ones ignore the MAC address of one that is connected afterwards. */
export const takesOneNetwork = ({ podman, apiMinor = 0 }: EngineKind): boolean =>
  podman === undefined && apiMinor < 44;

function endpointsPart({ engine, lans }: NetworkOptions, own: NonNullable<NetworkOptions['lans']>): object {
  const all = Object.entries({ ...own, ...lans });
  if (!takesOneNetwork(engine)) return { NetworkingConfig: { EndpointsConfig: Object.fromEntries(all) } };
  return {
    MacAddress: lans?.[all[0]?.[0] ?? '']?.['MacAddress'],
    NetworkingConfig: { EndpointsConfig: Object.fromEntries(all.slice(0, 1)) },
  };
}

/** An agent without root provides no address of a service that a bridge leads to. */
function missingUrls({ assigned: { workload, urls = {} }, serviceHosts }: NetworkOptions): readonly string[] {
  if (workload.app !== undefined || serviceHosts.length > 0 || Object.keys(urls).length === 0) return [];
  return [
    'it gets no ORION_URL_*, since only an agent that runs as root provides those on a network of its own: run the agent as root, or write "container: { network: host }"',
  ];
}

export function aliasesOf({
  assigned: { service, workload },
  isHook,
}: Pick<NetworkOptions, 'assigned' | 'isHook'>): readonly string[] {
  const { aliases = [], hostname } = workload.container ?? {};
  const names = [jobNameOf(service) ?? service, ...aliases, ...(hostname === undefined ? [] : [hostname])];
  if (workload.app === isolatedApp) names.push(hostOfService(service)); // O3
  // Podman looks up the lower-case form of a name.
  return isHook ? [] : [...new Set(names.map((name) => name.toLowerCase()))];
}

/** O2. A port of a workload does not declare its protocol, so both are published, such as `8080/tcp` and `8080/udp`. */
function bindingsOf({ assigned: { workload }, ports }: NetworkOptions): Readonly<Record<string, object[]>> {
  const inner = innerPorts(workload, ports);
  const bindings: Record<string, object[]> = {};
  for (const { name } of workload.ports) {
    const binding = { HostIp: '127.0.0.1', HostPort: String(ports[name] ?? 0) };
    for (const protocol of ['tcp', 'udp']) (bindings[`${inner[name]}/${protocol}`] ??= []).push(binding);
  }
  return bindings;
}

function resolverPart({ assigned, engine, appNetwork, gateway, serviceHosts }: NetworkOptions): BodyPart {
  const { network = 'host', dns, dnsSearch, extraHosts: own = [] } = assigned.workload.container ?? {};
  const node = (isPodmanBefore(engine, 5, 0) && gateway) || 'host-gateway';
  const hosts = own.map((entry) => entry.replace(/:host-gateway$/, `:${node}`));
  // On the node's network, Docker copies the node's file only without entries of its own, and Podman 5 not at all.
  const omitsFile = network === 'host' && engine.podman !== undefined && !isPodmanBefore(engine, 5, 0);
  const needsNames = hasOwnNetwork(assigned.workload) || own.length > 0 || omitsFile;
  if (needsNames && assigned.workload.app !== isolatedApp) hosts.push(...serviceHosts); // O3
  // Otherwise `db` would mean a host in one of these domains before it means the container.
  const ownDomains = engine.podman !== undefined && appNetwork !== undefined ? ['dns.podman'] : [];
  const DnsSearch = dnsSearch && [...ownDomains, ...dnsSearch];
  // Docker would ask the node's DNS servers for it, from the node's network.
  const isOffline =
    assigned.attachment?.isInternal === true && engine.podman === undefined && !hasLan(assigned.workload);
  const host = {
    Dns: dns ?? (isOffline ? ['127.0.0.1'] : undefined),
    DnsSearch,
    ExtraHosts: hosts.length > 0 ? hosts : undefined,
  };
  if (dns === undefined || appNetwork === undefined || !isPodmanBefore(engine, 4, 4)) return { host };
  // These versions would replace the DNS server that knows the names of the app.
  return {
    host: { ...host, Dns: [gateway, ...dns] },
    warnings: ["Podman before 4.4 asks the node's DNS servers before those of container.dns"],
  };
}
