// The default address of published ports. Docker binds a port without an address to the one that the container's network names. A
// network gets that option from its Compose file or from `default-network-opts` of the engine, and the default bridge from `ip`.
//
// B1. A service whose default address came from an engine keeps it in a label, because its file does not show it.

import { canonicalAddress } from './listening-address.ts';

export const bindingOption = 'com.docker.network.bridge.host_binding_ipv4';

/** What an engine would bind the ports of Compose to. Undefined stands for all addresses. */
export interface EngineAddresses {
  readonly networks: readonly { readonly name: string; readonly address?: string | undefined }[];
  readonly ofNewNetworks?: string | undefined;
}

/** Undefined for all addresses, which an engine names 0.0.0.0 although it also listens on IPv6. */
export const restrictedTo = (address: unknown): string | undefined =>
  typeof address !== 'string' || address === '0.0.0.0' ? undefined : canonicalAddress(address);

/** On a service whose default address came from an engine (B1). */
export const defaultAddressLabel = 'orion/default-address';

/** The value of a label cannot have colons. */
export const labelOfAddress = (address: string): string => address.replaceAll(':', 'x');

export const defaultAddressIn = (labels: Readonly<Record<string, string>>): string | undefined =>
  restrictedTo(labels[defaultAddressLabel]?.replaceAll('x', ':'));
