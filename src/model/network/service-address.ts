// Each service has a loopback address, the same on every node, at which local programs reach it. The node's proxy
// listens there, DNS resolves to it, and services get it as ORION_URL_<SERVICE>.
//
// Containers cannot reach the node's loopback. So a service also has a routed address, which a root agent gives to its machine, and
// to which `NAME.orion` leads in hosts files (agent/network/names/).
//
// About one pair of services in 15 million collides. The proxy then reports the ports that it cannot serve.

import { fnv1a } from '../../lib/fnv.ts';

/** In 127.16.0.0 to 127.255.255.254: systems use addresses at the beginning of 127.0.0.0/8 themselves. */
export function addressOfService(name: string): string {
  const hash = fnv1a(name);
  return `127.${16 + ((hash >>> 16) % 240)}.${(hash >>> 8) & 0xff}.${1 + (((hash ^ (hash >>> 24)) >>> 0) % 254)}`;
}

/** In the reserved range 240.0.0.0/4 (RFC 1112), which no network uses. Linux treats it as ordinary addresses. */
export const routedRange = '247.0.0.0/8';

/** Their containers reach that range. Not `br-*`, Docker's default for further networks: administrators give such names to bridges with physical ports. */
export const containerBridges = ['docker0', 'podman*', 'cni-podman*', 'orion*'];

export const isContainerBridge = (name: string): boolean =>
  containerBridges.some((one) => (one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one));

export const routedAddressOf = (name: string): string => addressOfService(name).replace('127.', '247.');

export const isRoutedAddress = (address: string): boolean => address.startsWith('247.');

/** The same URL as that of {@link urlOfService}, at the routed address. */
export const routedUrl = (url: string): string => url.replace('//127.', '//247.');

export const serviceZone = 'orion';

export const hostOfService = (name: string): string => `${name}.${serviceZone}`;

/** Begins the problem of a node on which these names do not work. */
export const namesProblemPrefix = 'Cannot provide NAME.orion on this machine';

/**
 * The port on the service's address for its port at `position`: the published number, if it has one. Never
 * the fixed port of its replicas, because a program that listens on all addresses, as most do, would conflict
 * with the proxy.
 */
export const portOnAddress = (
  { publish }: { readonly publish?: number | undefined },
  position: number,
): number => publish ?? firstPort + position;

/** Few programs listen there. Agents give their replicas higher ones. */
const firstPort = 18_000;

/** For programs on every node. A service that does not speak HTTP is at the same host and port. */
export const urlOfService = (
  name: string,
  { protocol, port }: { readonly protocol: 'tcp' | 'udp'; readonly port: number },
): string => `${protocol === 'udp' ? 'udp' : 'http'}://${addressOfService(name)}:${port}`;

/** `ORION_URL_<SERVICE>`. */
export const urlVariableOf = (service: string): string =>
  `ORION_URL_${service.toUpperCase().replaceAll('-', '_')}`;
