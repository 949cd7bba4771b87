// A name server of another owner, which tests let behave as they like.

import { type Answer, decode, encode, type Packet, TRUNCATED_RESPONSE } from 'dns-packet';
import { createSocket, type RemoteInfo } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { ServerAddress } from '../../../src/proxy/dns/system-servers.ts';
import { framed, Frames } from '../../../src/proxy/dns/tcp-frames.ts';

export interface Asked {
  readonly by: 'udp' | 'tcp';
  readonly query: Packet;
  /** Sends any packet to the client, by UDP. */
  readonly send: (packet: Packet) => void;
}

/** `answer`: records for a question, `truncated`, or undefined for silence. */
export async function startUpstream(
  answer: (asked: Asked) => readonly Answer[] | 'truncated' | undefined,
): Promise<{ readonly address: ServerAddress; readonly asked: Asked[]; readonly close: () => void }> {
  const asked: Asked[] = [];
  const tcp = createServer().listen(0, '127.0.0.1');
  await once(tcp, 'listening');
  const at = tcp.address();
  const port = typeof at === 'object' && at !== null ? at.port : 0;
  const udp = createSocket('udp4');
  udp.bind(port, '127.0.0.1');
  await once(udp, 'listening');
  const reply = (message: Buffer, by: 'udp' | 'tcp', from?: RemoteInfo): Packet | undefined => {
    const query = decode(message);
    const send = (packet: Packet): void => udp.send(encode(packet), from?.port, from?.address);
    const one = { by, query, send };
    asked.push(one);
    const answers = answer(one);
    if (answers === undefined) return undefined;
    const isTruncated = answers === 'truncated';
    const { id, questions } = query;
    const flags = isTruncated ? TRUNCATED_RESPONSE : 0;
    return { type: 'response', id, questions, flags, answers: isTruncated ? [] : [...answers] };
  };
  udp.on('message', (message, from) => {
    const packet = reply(message, 'udp', from);
    if (packet !== undefined) udp.send(encode(packet), from.port, from.address);
  });
  tcp.on('connection', (socket) => {
    const frames = new Frames();
    socket.on('error', () => undefined);
    socket.on('data', (bytes) => {
      for (const message of frames.add(bytes)) {
        const packet = reply(message, 'tcp');
        if (packet !== undefined) socket.write(framed(encode(packet)));
      }
    });
  });
  return {
    address: { host: '127.0.0.1', port },
    asked,
    close: () => {
      udp.close();
      tcp.close();
    },
  };
}
