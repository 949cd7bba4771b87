// The addresses of this machine, and which of them other machines can reach.

import { BlockList, isIPv4 } from 'node:net';
import { virtualInterface } from '../../lib/address.ts';
import { defaultRoutes, ownInterfaces } from '../net/interfaces.ts';
import { tryListening } from '../net/sockets.ts';

/** An address by which this machine is on a network. */
export interface Attachment {
  readonly device: string;
  readonly address: string;
  /** The length of the network's prefix. */
  readonly bits: number;
  readonly hasDefaultRoute: boolean;
  /** The device has no hardware address, like that of most VPNs. */
  readonly isTunnel: boolean;
}

/** Self-assigned addresses (RFC 3927, RFC 4291). */
const linkLocal = /^(169\.254\.|fe[89ab][0-9a-f]:)/i;

/** In the order of their default routes, with tunnels last. A device without a carrier has none. */
export function attachments(): readonly Attachment[] {
  const routed = defaultRoutes().map(({ device }) => device);
  const rankOf = ({ device, hasDefaultRoute }: Attachment): number =>
    hasDefaultRoute ? routed.indexOf(device) : routed.length;
  return Object.entries(ownInterfaces())
    .flatMap(([device, entries = []]) =>
      entries
        .filter(({ internal, address }) => !internal && !linkLocal.test(address))
        .map(({ address, cidr, mac }) => ({
          device,
          address,
          bits: Number(cidr?.split('/')[1] ?? 32),
          hasDefaultRoute: routed.includes(device),
          isTunnel: mac === '00:00:00:00:00:00',
        })),
    )
    .toSorted((a, b) => Number(a.isTunnel) - Number(b.isTunnel) || rankOf(a) - rankOf(b));
}

/** The most likely one first, and without the well-known bridges of containers. */
export const machineAddresses = (): readonly string[] =>
  attachments()
    .filter(({ device, hasDefaultRoute }) => hasDefaultRoute || !virtualInterface.test(device))
    .map(({ address }) => address);

/** Whether one can listen at this IP address of the machine; also true for one that another program provides, and for loopback. */
export const isHere = async (host: string): Promise<boolean> =>
  machineAddresses().includes(host) || (await tryListening({ host, port: 0 })) !== 'EADDRNOTAVAIL';

/** Whether `host` is in the network of the attachment. False for a host name. */
export function isNeighbour({ address, bits }: Attachment, host: string): boolean {
  const family = isIPv4(address) ? 'ipv4' : 'ipv6';
  const network = new BlockList();
  network.addSubnet(address, bits, family);
  return network.check(host, family);
}

/** False for a VPN, and for a network whose gateway is this machine, such as a bridge of containers or virtual machines. */
export function isOnLan({ address, bits, hasDefaultRoute, isTunnel }: Attachment): boolean {
  if (isTunnel) return false;
  if (hasDefaultRoute) return true;
  if (!isIPv4(address)) return !address.endsWith('::1');
  const number = address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0);
  return number % 2 ** (32 - bits) > 1;
}
