// TCP listeners (ports.ts).

import { createServer, type Server, type Socket } from 'node:net';
import { proxyLimits } from '../lib/limits.ts';
import { wildcardOf } from '../model/network/listening-address.ts';
import { type Opening, Ports } from './ports.ts';

/** The socket allows half-open connections. */
export type TakeConnection = (socket: Socket) => void;
export type TcpPorts = Ports<TakeConnection, Server>;

/** Connections that wait to be accepted. The kernel drops further ones, whose clients retry after a second. */
const backlog = 4_096;

export const tcpPorts = (onChange: () => void): TcpPorts =>
  new Ports<TakeConnection, Server>({
    protocol: 'TCP',
    addressesFor,
    open,
    onChange,
  });

/** A wildcard socket blocks its port for the addresses that it includes, so it serves these, too. */
function addressesFor(hosts: readonly string[]): readonly string[] {
  if (hosts.includes('any')) return ['any'];
  return hosts
    .flatMap((host) => (host === 'loopback' ? ['127.0.0.1', '::1'] : [host]))
    .filter((address) => address === wildcardOf(address) || !hosts.includes(wildcardOf(address)));
}

const unmapped = (address = ''): string => address.replace(/^::ffff:/, '');

/** Whether connections to `port` at `::1` are taken. */
export function isOpenOnIpv6(ports: Pick<TcpPorts, 'socketAt'>, port: number): boolean {
  const at = ports.socketAt('::1', port)?.address();
  return typeof at === 'object' && at?.family === 'IPv6';
}

function open({ address, port, inherited, find, onResult }: Opening<TakeConnection, Server>): Server {
  const options = {
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: proxyLimits.keepAliveMs,
  };
  const server = createServer(options, (socket) => {
    const take = find(unmapped(socket.localAddress), unmapped(socket.remoteAddress));
    if (take === undefined) socket.destroy();
    else take(socket);
  });
  server.maxConnections = proxyLimits.connectionsMax;
  server.on('error', (error) => {
    if (!server.listening) onResult(error); // otherwise a single connection was not accepted
  });
  server.on('listening', () => onResult());
  // Without an address, Node listens at all of them, in both versions of IP if the machine has both.
  const place = {
    port,
    exclusive: true,
    ...(address !== 'any' && { host: address, ipv6Only: address === '::' }),
  };
  server.listen(inherited ?? place, backlog);
  return server;
}
