// Requests a path on an open connection, and reads only the status of the response. Health checks and outside checks use it.
//
// Why not request.ts: Node's parser refuses much of what printers, routers and hand-written servers send, and curl accepts. A proxy
// must be that strict, because it could misread where a message ends. A check passes nothing on, and never reuses its connection.

import { validateHeaderValue } from 'node:http';
import type { Duplex } from 'node:stream';

/** All heads of a response, including informational ones. curl accepts 300 KiB. */
const headBytesMax = 1_024 * 1_024;

const statusLine = /^HTTP\/[\d.]*[ \t]+(\d{3})(?!\d)/i;

export const checkHeaders = { 'User-Agent': 'orion-check', Accept: '*/*' } as const;

/** The `code` of the errors for a response that has no usable status. */
export const statusErrors = { notHttp: 'NOT_HTTP', headTooLarge: 'HEAD_TOO_LARGE' } as const;

const failure = (code: string): Error => Object.assign(new Error(code), { code });

interface StatusRequest {
  readonly host: string;
  /** With the query. */
  readonly path: string;
  /** They replace the default headers. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** Resolves at the end of the head, and leaves the connection to the caller. After a failure, it is closed. */
export async function requestStatus(connection: Duplex, request: StatusRequest): Promise<number> {
  try {
    // Small servers expect the whole request in one read.
    connection.write(requestHead(request), 'latin1');
    return await readStatus(connection.iterator({ destroyOnReturn: false }));
  } catch (error) {
    connection.destroy();
    throw error;
  }
}

function requestHead({ host, path, headers }: StatusRequest): string {
  const all = Object.entries({ Host: host, ...checkHeaders, Connection: 'close', ...headers });
  const lines = new Map<string, string>();
  for (const [name, value] of all) {
    validateHeaderValue(name, value);
    lines.set(name.toLowerCase(), `${name}: ${value}\r\n`);
  }
  const target = path.replaceAll(/[^!-~]+/g, (text) => encodeURIComponent(text));
  return `GET ${target} HTTP/1.1\r\n${[...lines.values()].join('')}\r\n`;
}

async function readStatus(chunks: AsyncIterable<Buffer>): Promise<number> {
  /** Of the head that is being read. */
  let status: number | undefined;
  let rest = '';
  let bytes = 0;
  for await (const chunk of chunks) {
    const lines = chunk.toString('latin1').split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const isBlank = line === '' || line.startsWith('\r');
      if (status === undefined) status = isBlank ? undefined : statusOf(line);
      else if (isBlank && isFinal(status)) return status;
      else if (isBlank) status = undefined;
    }
    bytes += chunk.length;
    if (bytes > headBytesMax) throw failure(statusErrors.headTooLarge);
    if (status === undefined && !'HTTP/'.startsWith(rest.slice(0, 5).trim().toUpperCase()))
      throw failure(statusErrors.notHttp);
  }
  // Some servers close the connection instead of ending the head.
  if (rest.trim() !== '') status ??= statusOf(rest);
  if (status === undefined || !isFinal(status)) throw failure('ECONNRESET');
  return status;
}

function statusOf(line: string): number {
  const digits = statusLine.exec(line)?.[1];
  if (digits === undefined) throw failure(statusErrors.notHttp);
  return Number(digits);
}

const isFinal = (status: number): boolean => status >= 200 || status === 101;
