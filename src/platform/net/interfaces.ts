// The network interfaces and the routes of this machine.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { endianness, type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

const suffix = ':orion';
const labelCharsMax = 15;
const discardPort = 9;

/** The label of the shared address on `device`. Node lists an address under its label, so every process can recognise it. */
export const sharedLabel = (device: string): string =>
  device.slice(0, labelCharsMax - suffix.length) + suffix;

/** Like `networkInterfaces()`, without the shared address, which belongs to the cluster. */
export const ownInterfaces = (): NodeJS.Dict<NetworkInterfaceInfo[]> =>
  Object.fromEntries(Object.entries(networkInterfaces()).filter(([label]) => !label.endsWith(suffix)));

/** Whether this machine has `address` as the holder of the shared address. */
export const isSharedHere = (address: string): boolean =>
  Object.entries(networkInterfaces()).some(
    ([label, entries = []]) => label.endsWith(suffix) && entries.some((one) => one.address === address),
  );

/** An IPv4 address as the files in /proc/net write it. */
export function addressOfHex(hex: string): string {
  const bytes = [...Buffer.from(hex, 'hex')];
  return (endianness() === 'LE' ? bytes.toReversed() : bytes).join('.');
}

/** The preferred one first. Empty on systems other than Linux. */
export function defaultRoutes(): readonly { readonly device: string; readonly router: string }[] {
  try {
    return readFileSync('/proc/net/route', 'utf8')
      .split('\n')
      .map((line) => line.split('\t'))
      .filter(([, , , , , , , mask]) => mask === '00000000')
      .map(([device = '', , router = '']) => ({ device, router: addressOfHex(router) }));
  } catch {
    return [];
  }
}

/** The address from which this machine would reach an IPv4 address, by all its routing tables. Undefined without a route. Sends nothing. */
export async function sourceAddressTo(address: string): Promise<string | undefined> {
  const socket = createSocket('udp4');
  try {
    socket.connect(discardPort, address);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}
