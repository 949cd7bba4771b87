// Finds the interface by which this machine is on the network of the shared address.

import type { AddressSpec } from '../../src/model/network/address-schema.ts';
import { defaultRoutes, ownInterfaces } from '../../src/platform/net/interfaces.ts';

export interface Link {
  readonly device: string;
  /** The machine's own address on it. */
  readonly address: string;
  readonly netmask: string;
}

/**
 * With `--own-mac`, this device has the same MAC address on every holder, for routers that tie an IP address to one MAC address. Names that begin with
 * "orion" are those of container bridges (../network/names/rules.ts).
 */
export const macvlan = 'vip-orion';

const bitsOf = (address: string): number =>
  address.split('.').reduce((bits, byte) => (bits << 8) | Number(byte), 0);

export const isOnLink = ({ address, netmask }: Link, other: string): boolean =>
  ((bitsOf(address) ^ bitsOf(other)) & bitsOf(netmask)) === 0;

/** Prefers the interface of the default route. Throws a message for the user. */
export function linkFor(spec: AddressSpec, interfaces = ownInterfaces()): Link {
  const { address } = spec;
  const all = Object.entries(interfaces).flatMap(([label, entries = []]) =>
    entries
      .filter(({ family, internal }) => family === 'IPv4' && !internal)
      .map((entry) => ({ device: label.replace(/:.*/, ''), address: entry.address, netmask: entry.netmask })),
  );
  if (all.some((link) => link.address === address))
    throw new Error(`${address} is an address of this machine`);
  const links = all.filter(
    (link) => isOnLink(link, address) && link.device === (spec.interface ?? link.device),
  );
  const link = links.find(({ device }) => device === defaultRoutes()[0]?.device) ?? links[0];
  if (link === undefined) {
    const wanted = spec.interface === undefined ? 'interface' : `interface ${spec.interface}`;
    const found = all.map((one) => `${one.address} on ${one.device}`).join(', ') || 'no IPv4 address';
    throw new Error(`no ${wanted} is in the network of ${address} (the machine has ${found})`);
  }
  const hostBits = ~bitsOf(link.netmask);
  if ([0, hostBits].includes(bitsOf(address) & hostBits))
    throw new Error(`${address} is the network or broadcast address of ${link.device}`);
  return link;
}
