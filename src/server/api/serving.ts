// Connection handling of the API server: timeouts, header limits, and responses to broken requests.
//
// V1. A slow client is disconnected: with 408 while it sends, silently while it should read.
// V2. No part of a request is ignored. Too many headers give 431, a duplicate of a single-valued header 400, and
//     unknown encodings and expectations are rejected.
// V3. Errors that Node would handle by itself get a problem document like all others.
// V4. Garbage after a complete request does not suppress that request's response, which may report an applied write.

import type { FastifyHttpOptions, RawServerDefault } from 'fastify';
import type { Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { errorMeanings } from '../../protocol/api/error-meanings.ts';
import type { Clients } from './clients.ts';
import { cut } from './cuts.ts';
import { problemOf } from './errors.ts';
import { servingLimits, type ServingLimits } from './limits.ts';

export function servingOptions(bounds: ServingLimits): FastifyHttpOptions<RawServerDefault> {
  return {
    logger: false,
    // Routes validate with zod. Fastify would otherwise load its own schema compilers at every start.
    schemaController: { compilersFactory: { buildValidator: noCompiler, buildSerializer: noCompiler } },
    bodyLimit: limits.bodyBytesMax,
    forceCloseConnections: true,
    // Fastify's own 503 would not be a problem document.
    return503OnClosing: false,
    // Names are far shorter: a longer one is just absent.
    routerOptions: { maxParamLength: bounds.headerBytesMax },
    requestTimeout: bounds.requestReadMs,
    connectionTimeout: bounds.responseStallMs,
    keepAliveTimeout: bounds.keepAliveMs,
    http: {
      headersTimeout: bounds.headerReadMs,
      connectionsCheckingInterval: bounds.slowLookMs,
      maxHeaderSize: bounds.headerBytesMax,
      requireHostHeader: false, // V3
    },
    clientErrorHandler: (error, socket) => {
      const refuse = (): void => {
        if (socket.writable) socket.end(rawProblem(refusalOf(error.code)));
      };
      const last = responses.get(socket);
      if (last?.req.complete === true && !last.writableEnded) {
        last.once('close', refuse); // V4
      } else refuse();
    },
  };
}

/** The response to the latest request on each connection. */
const responses = new WeakMap<Duplex, ServerResponse>();

export function boundServer(server: Server, clients: Clients, bounds: ServingLimits): void {
  server.maxConnections = bounds.connectionsMax * 2;
  server.maxHeadersCount = servingLimits.headersMax + 1; // V2: one more than is taken is enough to see that there are too many
  server.on('connection', (socket) => clients.onConnection(socket));
  server.on('request', (request, response) => responses.set(request.socket, response));
  server.on('timeout', cut); // V1
  server.on('connect', (_request, socket) => {
    endWith(
      socket,
      new OrionError('METHOD_NOT_ALLOWED', 'CONNECT is not supported: the API is not a proxy.'),
    ); // V3
  });
  server.on('checkContinue', (request, response) => {
    server.emit('request', request, response); // 100 Continue is sent once the body is needed (request.ts)
  });
  server.on('checkExpectation', ({ socket }) => {
    endWith(socket, new OrionError('MALFORMED', 'Expect must be 100-continue or omitted.')); // V3
  });
}

/** Whether or not its client closes its side, nothing is held of it. */
export function endWith(socket: Duplex, error: OrionError): void {
  socket.on('error', () => {}); // it is on its way out
  socket.once('finish', () => socket.destroy());
  socket.end(rawProblem(error));
}

/** Of them Node takes the first, and passes over the others. */
const onceAlone: readonly string[] = ['host', 'content-type'];

/** V2. Throws HEADERS_TOO_LARGE, MALFORMED or UNSUPPORTED_MEDIA_TYPE. `raw`: names and values in turn. */
export function assertHeaders(
  method: string,
  raw: readonly string[],
  { mayCompress }: { readonly mayCompress: boolean } = { mayCompress: false },
): void {
  if (raw.length / 2 > servingLimits.headersMax) {
    throw new OrionError(
      'HEADERS_TOO_LARGE',
      `A request may have at most ${servingLimits.headersMax} headers.`,
    );
  }
  const counts = onceAlone.map(() => 0);
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at]?.toLowerCase() ?? '';
    const value = raw[at + 1] ?? '';
    const alone = onceAlone.indexOf(name);
    if (alone >= 0 && (counts[alone] = (counts[alone] ?? 0) + 1) > 1) {
      throw new OrionError('MALFORMED', `Duplicate ${name} header.`);
    }
    if (mayCompress && name === 'content-encoding' && value === 'gzip') continue;
    if (method !== 'GET' && method !== 'HEAD') assertPlain(name, value);
  }
}

/** Of a header of a request with a body. */
function assertPlain(name: string, value: string): void {
  if (name === 'content-encoding' && value.trim().toLowerCase() !== 'identity') {
    throw new OrionError(
      'UNSUPPORTED_MEDIA_TYPE',
      'Content-Encoding is not supported: send the body uncompressed.',
    );
  }
  if (name === 'content-type' && /;\s*charset\s*=\s*(?!"?utf-?8\b)/i.test(value)) {
    throw new OrionError('UNSUPPORTED_MEDIA_TYPE', 'Unsupported charset: the body must be UTF-8.');
  }
}

/** What Node makes of a connection that sent no request. */
function refusalOf(code: string | undefined): OrionError {
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new OrionError('TIMEOUT', 'Timed out reading the request.');
    case 'HPE_HEADER_OVERFLOW':
      return new OrionError(
        'HEADERS_TOO_LARGE',
        `The request line and headers are limited to ${servingLimits.headerBytesMax} bytes.`,
      );
    default:
      return new OrionError('MALFORMED', 'Invalid HTTP request.');
  }
}

/** A raw HTTP error response, for a connection without a parsed request. */
function rawProblem(error: OrionError): string {
  const { status, title } = errorMeanings[error.code];
  const body = JSON.stringify(problemOf(error, 'GET'));
  return [
    `HTTP/1.1 ${status} ${title}`,
    'content-type: application/problem+json; charset=utf-8',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
    '',
    body,
  ].join('\r\n');
}

function noCompiler(): never {
  throw new Error('no route has a Fastify schema');
}
