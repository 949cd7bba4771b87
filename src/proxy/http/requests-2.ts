// Requests over HTTP/2. nghttp2 refuses what RFC 9113 calls invalid; the rest is checked here.

import {
  constants,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerOptions,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { ClientConnection } from './client-connection.ts';
import { Exchange2, type Request2 } from './exchange-2.ts';
import type { RequestLine } from './exchange.ts';
import { httpLimits } from './limits.ts';
import { refuse } from './pages.ts';
import type { RequestsOptions } from './requests-1.ts';

const settings: ServerOptions = {
  maxHeaderListPairs: httpLimits.requestHeadersMax,
  settings: {
    maxConcurrentStreams: httpLimits.streamsMax,
    maxHeaderListSize: httpLimits.requestHeadBytesMax,
    initialWindowSize: httpLimits.windowBytes,
  },
};

/** Serves a connection whose client speaks HTTP/2. */
export function serve2(socket: Socket, client: ClientConnection, options: RequestsOptions): void {
  const session = performServerHandshake(socket, settings);
  session.setLocalWindowSize(httpLimits.windowBytes);
  client.onIdle = () => session.close();
  client.onLeave = client.onIdle;
  session.on('error', ignore);
  session.on('stream', (stream: ServerHttp2Stream, named: IncomingHttpHeaders, _: number, raw: string[]) => {
    stream.on('error', ignore);
    const headers = raw.filter((_, at) => {
      const name = raw[at - (at % 2)] ?? '';
      return !name.startsWith(':') && name !== 'cookie';
    });
    // Browsers send one header per cookie, which HTTP/1 does not allow (RFC 9113, section 8.2.3).
    if (named.cookie !== undefined) headers.push('cookie', named.cookie);
    take(options, client, { stream, named, headers });
  });
}

function take({ observer, pass }: RequestsOptions, client: ClientConnection, request: Request2): void {
  const line = requestLine(request.named);
  const exchange = new Exchange2(client, line ?? { method: '', host: '', target: '' }, observer, request);
  if (line === undefined || request.headers.some(isInvalid))
    return refuse(exchange, { status: 400, text: 'This request is invalid.' });
  if (line.method === 'CONNECT' || line.method === 'TRACE')
    return refuse(exchange, { status: 405, text: `${line.method} is not supported.` });
  return pass(exchange);
}

/** Control characters, and characters that HTTP/1 cannot represent. */
const invalid = /[^\t\x20-\x7e\x80-\xff]/;
const isInvalid = (text: string): boolean => invalid.test(text);

/** Undefined: it is invalid (RFC 9113, section 8.3.1). */
function requestLine(named: IncomingHttpHeaders): RequestLine | undefined {
  const method = named[constants.HTTP2_HEADER_METHOD] as string;
  const target = (named[constants.HTTP2_HEADER_PATH] as string | undefined) ?? '/';
  const authority = named[constants.HTTP2_HEADER_AUTHORITY] as string | undefined;
  const host = authority ?? named.host ?? '';
  const isConsistent = named.host === undefined || authority === undefined || named.host === authority;
  const isPath = target.startsWith('/') || (target === '*' && method === 'OPTIONS');
  if (!isConsistent || !isPath || !/^[\x21-\x7e\x80-\xff]+$/.test(target) || target.includes('#'))
    return undefined;
  return /^[A-Za-z-]+$/.test(method) && !isInvalid(host) ? { method, host, target } : undefined;
}

const ignore = (): void => {};
