// Chooses the port on which other proxies reach this one. It is persisted, because they keep using the last port that they
// learned.

import { defaultPorts } from '../model/network/default-ports.ts';
import { readRelayPort, saveRelayPort } from '../platform/fs/relay-port-file.ts';
import { tryListening } from '../platform/net/sockets.ts';

/** Ports to try, for machines that run proxies of several users or clusters. */
const portsMax = 100;

type IsPublished = (port: number) => boolean;

/** `directory` is an agent's. Undefined if all ports are in use. */
export async function chooseRelayPort(
  directory: string,
  isPublished: IsPublished,
): Promise<number | undefined> {
  const port = await freeRelayPort(readRelayPort(directory), isPublished);
  if (port !== undefined) saveRelayPort(directory, port);
  return port;
}

/** The same for a proxy whose agent keeps the port. */
export async function freeRelayPort(
  kept: number | undefined,
  isPublished: IsPublished,
): Promise<number | undefined> {
  const ports = kept === undefined || isPublished(kept) ? [] : [kept];
  for (let port: number = defaultPorts.relay; port <= 65_535 && ports.length < portsMax; port++)
    if (!isPublished(port)) ports.push(port);
  for (const port of ports) if ((await tryListening({ port, exclusive: true })) === undefined) return port;
  return undefined;
}
