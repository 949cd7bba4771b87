// Datagrams to and from one replica: over a local socket, or framed on a connection between two proxies. Undeliverable ones are
// dropped, as UDP allows.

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
  /** Called once. `isFailure`: the port is closed. */
  onClose(isFailure: boolean): void;
}

/** Connects to a port of this machine, or of a container on it, from the address `source`. */
export async function openDatagrams(
  port: number,
  source: string,
  reader: DatagramReader,
  host = '127.0.0.1',
): Promise<Datagrams> {
  const socket = createSocket('udp4');
  socket.bind(0, source);
  socket.connect(port, host);
  await once(socket, 'connect');
  let isOpen = true;
  const close = (isFailure: boolean): void => {
    if (!isOpen) return;
    isOpen = false;
    socket.close();
    reader.onClose(isFailure);
  };
  socket.on('message', (datagram) => reader.onDatagram(datagram));
  socket.on('error', () => close(true)); // the kernel reports a closed port
  return { send: (datagram) => void (isOpen && socket.send(datagram)), close: () => close(false) };
}

const lengthBytes = 2;

/** Exchanges length-prefixed datagrams with another proxy over `stream`. */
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
