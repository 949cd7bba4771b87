// The DNS server's UDP and TCP sockets, on one port.
//
// L1. A TCP connection is not read while `pipelineMax` of its queries are pending.

import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { nameLimits } from './limits.ts';
import { framed, Frames } from './tcp-frames.ts';

/** Returns the response, if any. Over UDP it fits the client's size limit. */
export type Respond = (message: Buffer, by: 'udp' | 'tcp') => Promise<Buffer | undefined>;

/** Sockets inherited from another process. */
export interface ListeningSockets {
  readonly tcp: Server;
  readonly udp: DatagramSocket;
}

export interface Listeners {
  readonly port: number;
  readonly sockets: ListeningSockets;
  close(): void;
}

/** Port 0 picks a free one. Rejects with the error of the socket that cannot be opened. */
export async function openListeners(
  host: string,
  port: number,
  respond: Respond,
  inherited?: ListeningSockets,
): Promise<Listeners> {
  const tcp = createServer((socket) => serve(socket, respond));
  tcp.maxConnections = nameLimits.connectionsMax;
  tcp.listen(inherited?.tcp ?? { host, port, exclusive: true });
  await once(tcp, 'listening');
  tcp.on('error', () => undefined); // a single connection was not accepted
  const { port: opened } = tcp.address() as AddressInfo;
  try {
    const udp = inherited?.udp ?? (await openUdp(host, opened));
    const closeUdp = serveUdp(udp, respond);
    return {
      port: opened,
      sockets: { tcp, udp },
      close: () => {
        closeUdp();
        tcp.close();
      },
    };
  } catch (error) {
    await closed(tcp);
    throw error;
  }
}

async function openUdp(host: string, port: number): Promise<DatagramSocket> {
  const socket = createSocket('udp4');
  socket.bind({ address: host, port, exclusive: true });
  try {
    await once(socket, 'listening');
    return socket;
  } catch (error) {
    socket.close();
    throw error;
  }
}

/** Returns a function that stops serving. */
function serveUdp(socket: DatagramSocket, respond: Respond): () => void {
  let isOpen = true;
  socket.on('error', () => undefined); // sending to a client that is gone
  socket.on('message', (message, { address, port: from }) => {
    void respond(message, 'udp').then((answer) => {
      const isExpected = from !== 0; // RFC 768: source port 0 expects no response.
      if (answer !== undefined && isExpected && isOpen) socket.send(answer, from, address, () => undefined);
    });
  });
  return () => {
    if (isOpen) socket.close();
    isOpen = false;
  };
}

const closed = (server: Server): Promise<void> => new Promise((resolve) => server.close(() => resolve()));

function serve(socket: Socket, respond: Respond): void {
  const frames = new Frames();
  let waiting = 0;
  const settle = (): void => {
    waiting -= 1;
    if (waiting < nameLimits.pipelineMax) socket.resume();
  };
  socket.setTimeout(nameLimits.idleMs, () => socket.destroy());
  socket.on('error', () => socket.destroy());
  socket.on('data', (bytes) => {
    for (const message of frames.add(bytes)) {
      waiting += 1;
      void respond(message, 'tcp').then((answer) => {
        if (answer === undefined || !socket.writable) settle();
        else socket.write(framed(answer), settle);
      });
    }
    if (waiting >= nameLimits.pipelineMax) socket.pause(); // L1
  });
}
