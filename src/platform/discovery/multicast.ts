// UDP multicast on selected interfaces of the local network.
//
// C1. It sends and listens only on these interfaces, and routers do not forward its datagrams.
// C2. A datagram may get lost, and so may all of them: some networks have no multicast.

import { createSocket } from 'node:dgram';
import { defaultPorts } from '../../model/network/default-ports.ts';

/** Of the range for private use within one site (RFC 2365). */
export const group = '239.255.70.60';
const port = defaultPorts.discovery;

export interface Channel {
  /** Uses exactly the interfaces with these IPv4 addresses. True if one of them is new. */
  use(addresses: readonly string[]): boolean;
  send(bytes: Uint8Array): void;
  close(): void;
}

export interface ChannelEvents {
  /** Called once interfaces can be used. */
  readonly onReady: () => void;
  readonly onMessage: (bytes: Uint8Array) => void;
  /** Called when multicast fails or is unavailable. */
  readonly onFault: (error: Error) => void;
}

export type OpenChannel = (events: ChannelEvents) => Channel;

export const openMulticast: OpenChannel = ({ onReady, onMessage, onFault }) => {
  const socket = createSocket({ type: 'udp4', reuseAddr: true }); // an agent may listen beside its peer
  const joined = new Set<string>();
  let isBound = false;
  socket.on('error', onFault);
  socket.on('message', onMessage);
  socket.bind({ port, address: group }, () => {
    socket.setMulticastTTL(1); // C1
    socket.setMulticastLoopback(true); // for programs on the same machine
    isBound = true;
    onReady();
  });
  // Node sends in a later tick, so datagrams that do not take turns would all leave by the last interface.
  let sending = Promise.resolve();
  const sendFrom = (address: string, bytes: Uint8Array): Promise<void> =>
    new Promise((resolve) => {
      attempt(() => {
        socket.setMulticastInterface(address);
        socket.send(bytes, port, group, () => undefined); // C2
      });
      setImmediate(resolve);
    });
  return {
    use: (addresses) => {
      if (!isBound) return false;
      for (const gone of joined) {
        if (addresses.includes(gone)) continue;
        attempt(() => socket.dropMembership(group, gone));
        joined.delete(gone);
      }
      const fresh = addresses.filter((address) => !joined.has(address));
      for (const address of fresh)
        if (attempt(() => socket.addMembership(group, address))) joined.add(address);
      return fresh.some((address) => joined.has(address));
    },
    send: (bytes) => {
      for (const address of joined) sending = sending.then(() => sendFrom(address, bytes));
    },
    close: () => socket.close(),
  };
};

/** False if the interface has no multicast, or its address is gone. */
function attempt(act: () => void): boolean {
  try {
    act();
    return true;
  } catch {
    return false;
  }
}
