// The addresses of this machine that others can reach.

import { isIPv4 } from 'node:net';
import { virtualInterface } from '../../lib/address.ts';
import { defaultRoutes, ownInterfaces } from '../net/interfaces.ts';
import { tryListening } from '../net/sockets.ts';

/** Self-assigned addresses (RFC 3927, RFC 4291). */
const linkLocal = /^(169\.254\.|fe[89ab][0-9a-f]:)/i;

/** The addresses of the default route's interface come first. */
export function machineAddresses(): readonly string[] {
  const main = defaultRoutes()[0]?.device;
  const byInterface = Object.entries(ownInterfaces()).toSorted(
    ([a], [b]) => Number(b === main) - Number(a === main),
  );
  return byInterface
    .flatMap(([name, addresses = []]) => (virtualInterface.test(name) ? [] : addresses))
    .filter(({ internal, address }) => !internal && !linkLocal.test(address))
    .map(({ address }) => address);
}

/** Whether one can listen at this IP address of the machine; also true for one that another program provides, and for loopback. */
export const isHere = async (host: string): Promise<boolean> =>
  machineAddresses().includes(host) || (await tryListening({ host, port: 0 })) !== 'EADDRNOTAVAIL';

/** The address that takes the place of `host` on this machine, of the same protocol; undefined while it has none. */
export const successorOf = (host: string): string | undefined =>
  machineAddresses().find((address) => isIPv4(address) === isIPv4(host));
