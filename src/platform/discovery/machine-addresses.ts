// The addresses of this machine that others can reach.

import { readFileSync } from 'node:fs';
import { createServer, isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { virtualInterface } from '../../lib/address.ts';

/** Self-assigned addresses (RFC 3927, RFC 4291). */
const linkLocal = /^(169\.254\.|fe[89ab][0-9a-f]:)/i;

/** The addresses of the default route's interface come first. */
export function machineAddresses(): readonly string[] {
  const main = mainInterface();
  const byInterface = Object.entries(networkInterfaces()).toSorted(
    ([a], [b]) => Number(b === main) - Number(a === main),
  );
  return byInterface
    .flatMap(([name, addresses = []]) => (virtualInterface.test(name) ? [] : addresses))
    .filter(({ internal, address }) => !internal && !linkLocal.test(address))
    .map(({ address }) => address);
}

/** The interface of the default route (Linux only). */
function mainInterface(): string | undefined {
  try {
    const routes = readFileSync('/proc/net/route', 'utf8').split('\n').slice(1);
    const route = routes
      .map((line) => line.split('\t'))
      .find(([, destination]) => destination === '00000000');
    return route?.[0];
  } catch {
    return undefined;
  }
}

/** Whether one can listen at this IP address of the machine; also true for one that another program provides, and for loopback. */
export function isHere(host: string): Promise<boolean> {
  if (machineAddresses().includes(host)) return Promise.resolve(true);
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code !== 'EADDRNOTAVAIL'));
    server.listen({ host, port: 0 }, () => server.close(() => resolve(true)));
  });
}

/** The address that takes the place of `host` on this machine, of the same protocol; undefined while it has none. */
export const successorOf = (host: string): string | undefined =>
  machineAddresses().find((address) => isIPv4(address) === isIPv4(host));
