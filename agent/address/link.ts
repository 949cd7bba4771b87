// The addresses of this machine, and the interface by which it is on the network of another address.

import { virtualInterface } from '../../src/lib/address.ts';
import {
  type AddressSpec,
  type MachineLink,
  machineLinksMax,
} from '../../src/model/network/address-schema.ts';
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

/** An interface without ARP, such as that of a VPN, has no `mac`. */
export const ownLinks = (
  interfaces = ownInterfaces(),
): readonly (Link & { readonly mac: string | undefined })[] =>
  Object.entries(interfaces).flatMap(([label, entries = []]) =>
    entries
      .filter(({ family, internal }) => family === 'IPv4' && !internal)
      .map(({ address, netmask, mac }) => ({
        device: label.replace(/:.*/, ''),
        address,
        netmask,
        mac: /[1-9a-f]/.test(mac) ? mac : undefined,
      })),
  );

export const macOf = (own: string): string | undefined =>
  ownLinks().find(({ address }) => address === own)?.mac;

/** For the leader: those that other machines may call. */
export function machineLinks(): MachineLink[] {
  const outward = defaultRoutes()[0]?.device;
  return ownLinks()
    .filter(({ device }) => device === outward || !virtualInterface.test(device))
    .map(({ device, address, mac }) => ({ address, mac, isDefault: device === outward }))
    .slice(0, machineLinksMax);
}

/** Prefers the interface of the default route. Throws a message for the user. */
export function linkFor(spec: AddressSpec, interfaces = ownInterfaces()): Link {
  const { address } = spec;
  const all = ownLinks(interfaces).map(({ mac: _mac, ...link }) => link);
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
