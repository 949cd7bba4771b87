// Sends one query to one DNS server: over UDP, then over TCP if the response is truncated.
//
// U1. Each query has its own source port and a random id. A response counts only if it comes from the server to that port, with
//     that id and the same question.

import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { isIPv6, Socket } from 'node:net';
import { isResponse, isTruncated, questionOf } from './messages.ts';
import type { ServerAddress } from './system-servers.ts';
import { framed, Frames } from './tcp-frames.ts';

/** The response, whose id differs from that of `message`. Rejects after `withinMs`. */
export async function askServer(server: ServerAddress, message: Buffer, withinMs: number): Promise<Buffer> {
  const question = Buffer.from(message);
  question.writeUInt16BE(randomInt(0x1_0000), 0);
  const signal = AbortSignal.timeout(withinMs);
  const short = await byUdp(server, question, signal);
  return isTruncated(short) ? byTcp(server, question, signal) : short;
}

/** A response counts only with the id and the question of the query (U1). */
function isResponseTo(question: Buffer, answer: Buffer): boolean {
  const [asked, answered] = [questionOf(question), questionOf(answer)];
  return (
    isResponse(answer) &&
    answer.readUInt16BE(0) === question.readUInt16BE(0) &&
    asked !== undefined &&
    asked.name === answered?.name &&
    asked.type === answered.type &&
    asked.class === answered.class
  );
}

const silent = (): Error => new Error('it does not answer in time');

function byUdp({ host, port }: ServerAddress, question: Buffer, signal: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    const end = (settle: () => void): void => {
      signal.removeEventListener('abort', onAbort);
      socket.close();
      settle();
    };
    const onAbort = (): void => end(() => reject(silent()));
    signal.addEventListener('abort', onAbort, { once: true });
    socket.once('error', (error) => end(() => reject(error)));
    socket.on('message', (answer) => {
      if (isResponseTo(question, answer)) end(() => resolve(answer));
    });
    // A connected socket receives only this server's packets, and reports a closed port.
    socket.once('connect', () => socket.send(question)); // A callback of `connect` would be called after a failure, too.
    socket.connect(port, host);
  });
}

function byTcp({ host, port }: ServerAddress, question: Buffer, signal: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const socket = new Socket();
    const frames = new Frames();
    const end = (settle: () => void): void => {
      signal.removeEventListener('abort', onAbort);
      socket.destroy();
      settle();
    };
    const onAbort = (): void => end(() => reject(silent()));
    signal.addEventListener('abort', onAbort, { once: true });
    socket.on('error', (error) => end(() => reject(error)));
    socket.on('close', () => end(() => reject(new Error('it closed the connection without an answer'))));
    socket.on('data', (bytes) => {
      const answer = frames.add(bytes).find((frame) => isResponseTo(question, frame));
      if (answer !== undefined) end(() => resolve(answer));
    });
    socket.connect(port, host, () => socket.write(framed(question)));
  });
}
