// HTTP and TCP probes of a port on loopback, or at the address of a container.

import type { Socket } from 'node:net';
import { formatAddress } from '../../src/lib/address.ts';
import { isErrno } from '../../src/lib/errors.ts';
import { requestStatus, statusErrors } from '../../src/platform/net/http-status.ts';
import { type BufferedResponse, request } from '../../src/platform/net/request.ts';
import { connectLoopback, connectTcp } from '../../src/platform/net/sockets.ts';
import type { Answer, Probe } from './probe.ts';

/** A connection to a container must last this long. */
const forwardedMs = 100;
/** Enough of a response body is read for an ordinary response to finish cleanly. */
const bodyBytesMax = 64 * 1024;
const bodyMs = 1_000;
/** Limits a body whose content matters. */
const readBytesMax = 1024 * 1024;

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

export interface HttpTarget {
  /** Absent: loopback. */
  readonly address?: string;
  readonly port: number;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly preface?: string | undefined;
}

/** Requests another path of the same server. */
type Get = (path: string) => Promise<BufferedResponse>;

export const answered = (status: number, failsFrom = 400): Answer => ({
  passed: status >= 200 && status < failsFrom,
  words: `answered ${status}`,
});

export function httpProbe(
  { address, port, path, headers, preface }: HttpTarget,
  evaluate: (status: number, get: Get) => Answer | Promise<Answer> = (status) => answered(status),
): Probe {
  // Every role reads the subject, and a query may have a token.
  const subject = `GET ${path.replace(/\?.*/, '')} on port ${port}`;
  const target = { subject, refused: 'could not connect', address, port, preface };
  return loopbackProbe(target, async (connection, signal) => {
    const host = formatAddress({ host: connection.remoteAddress ?? '127.0.0.1', port }).replace(/:80$/, '');
    const status = await requestStatus(connection, { host, path, headers });
    discardBody(connection);
    return evaluate(status, async (other) =>
      request(
        { connection: await open(target, signal), path: other },
        { headers: { host }, signal, bytesMax: readBytesMax, keepsStart: 'if-too-large' },
      ),
    );
  });
}

/** A connection that stayed open could keep the replica from exiting. */
function discardBody(connection: Socket): void {
  const timer = setTimeout(() => connection.destroy(), bodyMs);
  connection.once('close', () => clearTimeout(timer));
  connection.on('data', () => connection.bytesRead > bodyBytesMax && connection.destroy()).resume();
}

interface Target {
  readonly subject: string;
  /** These words describe a port on which nothing listens. */
  readonly refused: string;
  readonly address?: string | undefined;
  readonly port: number;
  /** It is sent before anything else. */
  readonly preface: string | undefined;
}

async function open({ address, port, preface }: Target, signal: AbortSignal): Promise<Socket> {
  const socket = await (address === undefined
    ? connectLoopback(port, { signal })
    : connectTcp({ host: address, port }, { signal }));
  if (preface !== undefined) socket.write(preface);
  return socket;
}

function loopbackProbe(
  target: Target,
  examine: (socket: Socket, signal: AbortSignal) => Promise<Answer>,
): Probe {
  const { subject, refused } = target;
  const run = async (signal: AbortSignal): Promise<Answer> => examine(await open(target, signal), signal);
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
  if (isErrno(error, 'ECONNRESET', 'EPIPE')) return 'closed the connection without an answer';
  if (isErrno(error, statusErrors.notHttp)) return 'did not answer in HTTP';
  if (isErrno(error, statusErrors.headTooLarge)) return 'sent too many headers';
  return `failed with ${'code' in error ? String(error.code) : error.message}`;
}
