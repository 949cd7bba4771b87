// UDP listeners (ports.ts).

import { createSocket, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { wildcardOf } from '../model/network/listening-address.ts';
import type { Ends } from '../platform/net/proxy-protocol.ts';
import { type Opening, Ports } from './ports.ts';

/** Where a datagram came from. */
export interface DatagramClient {
  readonly address: string;
  readonly port: number;
  /** The destination address and port. */
  readonly to: string;
  /** Replies from that address. */
  answer(datagram: Buffer): void;
}

export const endsOf = ({ address, to }: DatagramClient): Ends => ({
  remoteAddress: address,
  localAddress: to.slice(0, to.indexOf(' ')),
});

export type TakeDatagram = (datagram: Buffer, client: DatagramClient) => void;
export type UdpPorts = Ports<TakeDatagram, Socket>;

export const udpPorts = (onChange: () => void): UdpPorts =>
  new Ports<TakeDatagram, Socket>({
    protocol: 'UDP',
    addressesFor: (hosts) => [...new Set(hosts.flatMap(addressesOf))],
    open,
    onChange,
  });

/** One socket per address, because a wildcard socket would reply from an address that the kernel chooses. */
function addressesOf(host: string): readonly string[] {
  if (host === 'loopback') return ['127.0.0.1', '::1'];
  if (host !== 'any' && host !== wildcardOf(host)) return [host];
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ scopeid = 0 }) => scopeid === 0) // link-local addresses would need their interface name
    .map(({ address }) => address)
    .filter((address) => host === 'any' || host === wildcardOf(address));
}

function open({ address, port, inherited, find, onResult }: Opening<TakeDatagram, Socket>): Socket {
  const socket = inherited ?? createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  const to = `${address} ${port}`;
  let isOpen = true;
  socket.on('message', (datagram, from) => {
    const answer = (bytes: Buffer): void =>
      void (isOpen && socket.send(bytes, from.port, from.address, ignore));
    find(address, from.address)?.(datagram, { address: from.address, port: from.port, to, answer });
  });
  socket.once('close', () => (isOpen = false));
  socket.on('error', (error) => {
    socket.close();
    onResult(error);
  });
  socket.on('listening', () => onResult());
  if (inherited === undefined) socket.bind({ port, address, exclusive: true });
  else queueMicrotask(() => onResult());
  return socket;
}

/** Datagrams may get lost. */
const ignore = (): void => {};
