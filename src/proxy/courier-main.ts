// Carries the listening sockets of a proxy to a successor that runs as another user. A proxy can only start its successor as its own user,
// so the agent names this program as the successor (replacement.ts), and starts the real one itself (agent/network/takeover.ts).
//
//   old proxy ──ipc──▶ courier ──inherited descriptors──▶ sender ──ipc──▶ new proxy
//
// Node passes sockets only between a parent and its child, and a process has one channel to a parent. So there are two stages, and the
// channel of the second is a connection from the agent, whose other end is the channel of the new proxy.
//
// C1. Neither stage accepts a connection or reads a datagram: the old proxy serves until the new one is ready.

import { spawn } from 'node:child_process';
import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { courierSocketOf } from '../protocol/agent/proxy-link.ts';
import type { Handover, FromSuccessor } from './replacement.ts';

interface Parcel {
  readonly key: string;
  readonly isUdp: boolean;
}

interface Cargo {
  readonly relayPort: number | undefined;
  /** In the order of their descriptors. */
  readonly parcels: readonly Parcel[];
}

/** How Node announces a socket on its channel. */
interface HandleMessage {
  readonly cmd: string;
  readonly type: string;
  readonly msg: string;
}

const senderWord = 'sender';
/** In the sender: after the standard streams and the channel. */
const firstDescriptor = 4;

const [argument = '', word] = process.argv.slice(2);
process.on('disconnect', () => process.exit(1));
await (word === senderWord ? send(JSON.parse(argument) as Cargo) : collect(argument));
process.exit(0);

async function collect(path: string): Promise<void> {
  const parcels: Parcel[] = [];
  const descriptors: number[] = [];
  // C1: Node's own handler would listen on each socket at once.
  process.removeAllListeners('internalMessage');
  process.on('internalMessage', ({ cmd, type, msg }: HandleMessage, handle?: { readonly fd: number }) => {
    if (cmd !== 'NODE_HANDLE' || handle === undefined) return;
    parcels.push({ key: msg, isUdp: type.startsWith('dgram') });
    descriptors.push(handle.fd);
    process.send?.({ cmd: 'NODE_HANDLE_ACK' });
  });
  const [{ relayPort }] = (await once(process, 'message')) as [Handover];
  process.send?.('warm' satisfies FromSuccessor);
  await once(process, 'message'); // All sockets have arrived.

  rmSync(courierSocketOf(path), { force: true });
  const server = createServer({ pauseOnConnect: true }).listen(courierSocketOf(path));
  const [channel] = (await once(server, 'connection')) as [Socket];
  server.close();
  const cargo = JSON.stringify({ relayPort, parcels } satisfies Cargo);
  const sender = spawn(process.execPath, [process.argv[1] ?? '', cargo, senderWord], {
    stdio: ['ignore', 'inherit', 'inherit', channel, ...descriptors],
    env: { NODE_CHANNEL_FD: '3' },
  });
  channel.destroy();
  const [code] = await once(sender, 'exit');
  if (code !== 0) process.exit(1);
  process.send?.('ready' satisfies FromSuccessor);
  await once(process, 'disconnect');
}

async function send({ relayPort, parcels }: Cargo): Promise<void> {
  const keysOf = (isUdp: boolean): string[] =>
    parcels.filter((one) => one.isUdp === isUdp).map(({ key }) => key);
  process.send?.({ relayPort, tcp: keysOf(false), udp: keysOf(true) });
  await once(process, 'message'); // warm
  for (const [index, { key, isUdp }] of parcels.entries()) {
    const fd = firstDescriptor + index;
    const socket: Server | DatagramSocket = isUdp
      ? createSocket(key.includes(':') ? 'udp6' : 'udp4').bind({ fd })
      : createServer().listen({ fd });
    // C1: the socket is sent and closed before the event loop polls it. Node would queue it until the one before is acknowledged.
    process.send?.(key, socket);
    socket.close();
    await once(process, 'internalMessage');
  }
  process.send?.('');
  await once(process, 'message'); // ready
}
