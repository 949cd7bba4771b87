// HTTP and TCP probes of a port on loopback.

import type { Socket } from 'node:net';
import { formatAddress } from '../../src/lib/address.ts';
import { isErrno } from '../../src/lib/errors.ts';
import { requestStream, UnexpectedUpgrade } from '../../src/platform/net/request.ts';
import { connectLoopback } from '../../src/platform/net/sockets.ts';
import type { Answer, Probe } from './probe.ts';

/** A connection to a container must last this long. */
const forwardedMs = 100;
/** Enough of a response body is read for an ordinary response to finish cleanly. */
const bodyBytesMax = 64 * 1024;
const bodyMs = 1_000;

const failed = (words: string): Answer => ({ passed: false, words });

/** `isForwarded`: Docker accepts connections for a container before anything listens in it, and closes them at once. */
export function tcpProbe(port: number, isForwarded = false, preface?: string): Probe {
  const target = { subject: `port ${port}`, refused: 'refused the connection', port, preface };
  return loopbackProbe(target, async (socket) => {
    if (isForwarded && !(await staysOpen(socket))) return failed('closed the connection at once');
    socket.destroySoon();
    return { passed: true, words: 'accepted a connection' };
  });
}

const staysOpen = (socket: Socket): Promise<boolean> =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(true), forwardedMs);
    socket.once('close', () => clearTimeout(timer)).once('error', reject);
    socket.once('data', () => resolve(true)).once('end', () => resolve(false));
  });

export function httpProbe(options: {
  readonly port: number;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly preface?: string | undefined;
  /** The lowest status that fails. */
  readonly failsFrom?: number;
}): Probe {
  const { port, path, headers, preface, failsFrom = 400 } = options;
  const target = { subject: `GET ${path} on port ${port}`, refused: 'could not connect', port, preface };
  return loopbackProbe(target, async (connection, signal) => {
    const host = formatAddress({ host: connection.remoteAddress ?? '127.0.0.1', port }).replace(/:80$/, '');
    const { status, body } = await requestStream(
      { connection, path },
      { headers: { host, ...headers }, signal, bytesMax: bodyBytesMax },
    );
    // A connection that stayed open could keep the replica from exiting.
    const timer = setTimeout(() => body.destroy(), bodyMs);
    body.resume().once('close', () => clearTimeout(timer));
    return { passed: status >= 200 && status < failsFrom, words: `answered ${status}` };
  });
}

interface Target {
  readonly subject: string;
  /** These words describe a port on which nothing listens. */
  readonly refused: string;
  readonly port: number;
  /** It is sent before anything else. */
  readonly preface: string | undefined;
}

function loopbackProbe(
  { subject, refused, port, preface }: Target,
  examine: (socket: Socket, signal: AbortSignal) => Promise<Answer>,
): Probe {
  const run = async (signal: AbortSignal): Promise<Answer> => {
    const socket = await connectLoopback(port, { signal });
    if (preface !== undefined) socket.write(preface);
    return examine(socket, signal);
  };
  return {
    subject,
    ask: (settle) => {
      const cancelled = new AbortController();
      void run(cancelled.signal)
        .catch((error: Error) =>
          failed(isErrno(error, 'ECONNREFUSED', 'EADDRNOTAVAIL') ? refused : explain(error)),
        )
        .then((answer) => (cancelled.signal.aborted ? undefined : settle(answer)));
      return () => cancelled.abort();
    },
  };
}

function explain(error: Error): string {
  if (error instanceof UnexpectedUpgrade) return 'answered 101';
  if (isErrno(error, 'ECONNRESET', 'EPIPE')) return 'closed the connection without an answer';
  if (!('code' in error)) return `failed with ${error.message}`;
  return String(error.code).startsWith('HPE_')
    ? 'did not answer in HTTP'
    : `failed with ${String(error.code)}`;
}
