// At which port other proxies reach this one: chosen once and kept, since they go on with what they heard last.

import { createServer } from 'node:net';
import { readRelayPort, saveRelayPort } from '../platform/fs/relay-port-file.ts';

const defaultPort = 8_060;
/** Further ones, for machines on which several users or clusters have proxies. */
const portsMax = 100;

/** `directory`: of an agent. Undefined: all ports are in use. */
export async function chooseRelayPort(directory: string): Promise<number | undefined> {
  const port = await freeRelayPort(readRelayPort(directory));
  if (port !== undefined) saveRelayPort(directory, port);
  return port;
}

/** The same for a proxy whose agent keeps the port. */
export async function freeRelayPort(kept: number | undefined): Promise<number | undefined> {
  const others = Array.from({ length: portsMax }, (_, i) => defaultPort + i);
  for (const port of kept === undefined ? others : [kept, ...others]) if (await isFree(port)) return port;
  return undefined;
}

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, exclusive: true }, () => server.close(() => resolve(true)));
  });
