// The network interfaces and the routes of this machine.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { endianness, type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { readOr } from '../process/proc-files.ts';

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

/** The fields of each IPv4 route in the main table. Empty on systems other than Linux. */
const routesOf = (pid: number | 'self'): readonly string[][] =>
  readOr(`/proc/${pid}/net/route`)
    .split('\n')
    .slice(1, -1)
    .map((line) => line.split('\t'));

/** The preferred one first. `pid`: a process in another network namespace. */
export const defaultRoutes = (
  pid: number | 'self' = 'self',
): readonly { readonly device: string; readonly router: string }[] =>
  routesOf(pid)
    .filter(([, , , , , , , mask]) => mask === '00000000')
    .map(([device = '', , router = '']) => ({ device, router: addressOfHex(router) }));

/** The IPv4 address of the container with the process `pid`, if its gateway is a bridge of this machine. */
export function bridgedAddressOf(pid: number): string | undefined {
  const gateway = defaultRoutes(pid)[0]?.router;
  if (!Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === gateway)))
    return undefined;
  return /-- (?!127\.)([\d.]+)\s+\/32 host LOCAL/.exec(readOr(`/proc/${pid}/net/fib_trie`))?.[1];
}

/** The interfaces that have a route, also while their link is down. */
export const routedDevices = (): readonly string[] => [
  ...new Set(routesOf('self').map(([device = '']) => device)),
];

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
