// Ports for datagrams (ports.ts).

import { createSocket, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { type Opening, Ports } from './ports.ts';

/** Where a datagram came from. */
export interface DatagramClient {
  readonly address: string;
  readonly port: number;
  /** The address and port to which it wrote. */
  readonly to: string;
  /** From there. */
  answer(datagram: Buffer): void;
}

export type TakeDatagram = (datagram: Buffer, client: DatagramClient) => void;
export type UdpPorts = Ports<TakeDatagram, Socket>;

export const udpPorts = (onChange: () => void): UdpPorts =>
  new Ports<TakeDatagram, Socket>({
    protocol: 'UDP',
    addressesFor: (hosts) => [...new Set(hosts.flatMap(addressesOf))],
    open,
    onChange,
  });

/** A socket for each address of the machine: one for all of them would answer from an address that the system chooses. */
function addressesOf(host: string): readonly string[] {
  if (host === 'loopback') return ['127.0.0.1', '::1'];
  if (host !== 'any') return [host];
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ scopeid = 0 }) => scopeid === 0) // those of one link alone need its name, too
    .map(({ address }) => address);
}

function open({ address, port, inherited, find, onResult }: Opening<TakeDatagram, Socket>): Socket {
  const socket = inherited ?? createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  const to = `${address} ${port}`;
  let isOpen = true;
  socket.on('message', (datagram, from) => {
    const answer = (bytes: Buffer): void =>
      void (isOpen && socket.send(bytes, from.port, from.address, ignore));
    find(address)?.(datagram, { address: from.address, port: from.port, to, answer });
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
