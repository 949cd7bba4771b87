// Datagrams to and from one replica: over a socket on this machine, or as frames of a connection between two proxies.
// They get lost where they cannot pass, as UDP allows.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { proxyLimits } from '../lib/limits.ts';

export interface Datagrams {
  send(datagram: Buffer): void;
  close(): void;
}

export interface DatagramReader {
  onDatagram(datagram: Buffer): void;
  /** Once. `isFailure`: nothing listens there any more. */
  onClose(isFailure: boolean): void;
}

/** To a program on this machine. */
export async function openDatagrams(port: number, reader: DatagramReader): Promise<Datagrams> {
  const socket = createSocket('udp4');
  socket.connect(port, '127.0.0.1');
  await once(socket, 'connect');
  let isOpen = true;
  const close = (isFailure: boolean): void => {
    if (!isOpen) return;
    isOpen = false;
    socket.close();
    reader.onClose(isFailure);
  };
  socket.on('message', (datagram) => reader.onDatagram(datagram));
  socket.on('error', () => close(true)); // the system says that the port is closed
  return { send: (datagram) => void (isOpen && socket.send(datagram)), close: () => close(false) };
}

const lengthBytes = 2;

/** `stream`: to another proxy, which does the same. Each datagram stands behind its length. */
export function framedDatagrams(stream: Duplex, reader: DatagramReader): Datagrams {
  let rest: Buffer = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= lengthBytes) {
      const end = lengthBytes + rest.readUInt16BE();
      if (rest.length < end) break;
      reader.onDatagram(rest.subarray(lengthBytes, end));
      rest = rest.subarray(end);
    }
  });
  stream.on('error', () => undefined);
  stream.once('end', () => stream.destroy());
  stream.once('close', () => reader.onClose(false));
  return {
    send: (datagram) => {
      if (stream.destroyed || stream.writableLength > proxyLimits.udpQueueBytesMax) return;
      const frame = Buffer.allocUnsafe(lengthBytes + datagram.length);
      frame.writeUInt16BE(datagram.length);
      datagram.copy(frame, lengthBytes);
      stream.write(frame);
    },
    close: () => void stream.destroy(),
  };
}
