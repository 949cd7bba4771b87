// Guesses the protocol of a port from its name and number, since a manifest only says TCP or UDP.

import type { ServicePort } from './published-ports.ts';

/** Databases and message brokers. */
const storePorts = new Set([5432, 3306, 6379, 27_017, 11_211, 5672, 4222, 1883]);
/** SSH, MQTT with TLS, NFS, remote desktops, RTSP, BitTorrent and Minecraft. */
const otherPorts = new Set([2222, 8883, 2049, 3389, 5900, 8554, 6881, 51_413, 25_565]);
const tlsPorts = new Set([443, 8443, 9443]);

export const isHttpPort = (port: number): boolean => !storePorts.has(port);

/** `siblings`: the ports of its service. A web server takes no UDP at its number, unlike a DNS server or a peer-to-peer program. */
export function schemeOf(
  { name, protocol, target, port, publish }: ServicePort,
  siblings: readonly ServicePort[] = [],
): string {
  const number = target ?? port ?? publish ?? 80;
  if (protocol === 'udp') return 'udp';
  // Nearly all numbers below 1024 are assigned to other protocols.
  const isAssigned = number < 80 || (number > 99 && number < 1024 && number !== 443);
  if (name === 'tcp' || name === 'ssh' || !isHttpPort(number) || otherPorts.has(number)) return 'tcp';
  if (name === 'https' || tlsPorts.has(target ?? 0)) return 'https';
  return isAssigned || siblings.some((one) => one.protocol === 'udp' && one.target === number)
    ? 'tcp'
    : 'http';
}
