// Chooses the port on which other proxies reach this one. It is persisted, because they keep using the last port that they
// learned.

import { defaultPorts } from '../model/network/default-ports.ts';
import { readRelayPort, saveRelayPort } from '../platform/fs/relay-port-file.ts';
import { tryListening } from '../platform/net/sockets.ts';

/** Ports to try, for machines that run proxies of several users or clusters. */
const portsMax = 100;

/** `directory` is an agent's. Undefined if all ports are in use. */
export async function chooseRelayPort(directory: string): Promise<number | undefined> {
  const port = await freeRelayPort(readRelayPort(directory));
  if (port !== undefined) saveRelayPort(directory, port);
  return port;
}

/** The same for a proxy whose agent keeps the port. */
export async function freeRelayPort(kept: number | undefined): Promise<number | undefined> {
  const others = Array.from({ length: portsMax }, (_, i) => defaultPorts.relay + i);
  for (const port of kept === undefined ? others : [kept, ...others])
    if ((await tryListening({ port, exclusive: true })) === undefined) return port;
  return undefined;
}
