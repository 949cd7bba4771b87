// What strangers say first on the ports of a locked peer: handshakes that are broken somewhere, frames, requests and rubbish. The peer hangs
// up or refuses, serves others meanwhile, and keeps no connection.

import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { Prng } from '../../src/lib/prng.ts';
import { startLocked } from '../e2e/locked.ts';
import type { Peer } from '../e2e/peer.ts';

/** At once: fewer than a peer takes from one address. */
const togetherMax = 16;
/** How long each waits for an answer, in milliseconds. */
const patienceMs = 50;

export async function fuzzFirstBytes({
  runs,
  seed,
}: {
  readonly runs: number;
  readonly seed: number;
}): Promise<{ readonly connections: number; readonly failures: readonly string[] }> {
  const prng = new Prng(seed);
  const hello = await clientHello();
  const { cluster } = await startLocked({ peers: 1, agents: 0 });
  try {
    const [peer] = cluster.peers as [Peer];
    const ports = [new URL(peer.api).port, peer.raft.split(':')[1] ?? ''].map(Number);
    const before = socketsOf(peer);
    for (let run = 0; run < runs; run += togetherMax) {
      const each = Array.from({ length: togetherMax }, (_, at) =>
        say(ports[at % ports.length] ?? 0, firstBytes(hello, prng)),
      );
      await Promise.all(each);
    }
    const failures: string[] = [];
    if (!peer.running) failures.push(`the peer ended: ${peer.logTail()}`);
    else {
      await cluster.ready();
      await cluster.until('no connection is left', () => socketsOf(peer) <= before + 2); // of this test
      if (peer.log().includes('"request failed"')) failures.push(`it has failed: ${peer.logTail()}`);
    }
    return { connections: runs, failures };
  } finally {
    await cluster.stop();
  }
}

const socketsOf = ({ pid }: Peer): number => readdirSync(`/proc/${pid}/fd`).length;

/** The first bytes of a sound TLS connection. */
async function clientHello(): Promise<Buffer> {
  const server = createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connectTls({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
  client.on('error', () => {});
  const [socket] = (await once(server, 'connection')) as [ReturnType<typeof connect>];
  const [bytes] = (await once(socket, 'data')) as [Buffer];
  client.destroy();
  socket.destroy();
  server.close();
  return bytes;
}

function firstBytes(hello: Buffer, prng: Prng): Buffer {
  const random = Buffer.from(Array.from({ length: prng.int({ from: 0, to: 300 }) }, () => prng.next() & 255));
  const spoiled = Buffer.from(hello);
  for (let harms = prng.int({ from: 0, to: 4 }); harms > 0; harms -= 1) {
    spoiled[prng.int({ from: 0, to: spoiled.length })] = prng.next() & 255;
  }
  const starts = [
    random,
    Buffer.concat([Buffer.from([0x16]), random]),
    spoiled,
    spoiled.subarray(0, prng.int({ from: 0, to: spoiled.length })),
    Buffer.concat([spoiled, random]),
    Buffer.concat([Buffer.from('GET /api/services HTTP/1.1\r\nhost: localhost\r\n\r\n'), random]),
    Buffer.concat([Buffer.from([0, 0, 0, random.length]), random]),
  ];
  return starts[prng.int({ from: 0, to: starts.length })] ?? random;
}

function say(port: number, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    const timer = setTimeout(() => socket.destroy(), patienceMs);
    socket.on('error', () => {}); // `close` follows
    socket.on('close', () => {
      clearTimeout(timer);
      resolve();
    });
    socket.resume();
    socket.write(bytes);
  });
}
