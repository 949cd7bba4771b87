// Relays one request or WebSocket over a connection that leads to a member.
//
// F1. Only listed headers pass in either direction, so the member sees no credential of the hub, and sets no cookie.
// F2. A response shares the origin of the hub's dashboard, so a browser must never render or run it.
// F3. A write whose response is lost or invalid may have been applied: it gets 504, never 503.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Duplex, Writable } from 'node:stream';
import { OrionError } from '../../lib/errors.ts';
import { requestStream, type StreamedResponse, type StreamOptions } from '../../platform/net/request.ts';
import { changesNothing } from '../../protocol/api/deadlines.ts';
import { errorMeanings } from '../../protocol/api/error-meanings.ts';
import { problemSchema } from '../../protocol/api/problem-schema.ts';
import type { Clients } from '../../server/api/clients.ts';
import { pickHeaders } from '../../server/api/pass-on.ts';
import { ReplyStream } from '../../server/api/reply-stream.ts';
import { readMessage } from './messages.ts';

export interface Upstream {
  /** The relay closes it. */
  readonly connection: Duplex;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

const requestHeaders = [
  'accept',
  'idempotency-key',
  'if-match',
  'if-none-match',
  'last-event-id',
  'orion-client-ms',
  'orion-time-zone',
  'user-agent',
];
const bodyHeaders = ['content-encoding', 'content-length', 'content-type', 'transfer-encoding'];
const upgradeHeaders = ['upgrade', 'sec-websocket-key', 'sec-websocket-version'];
const responseHeaders = ['etag', 'retry-after', 'x-orion-index', 'x-orion-leader', 'x-orion-last-contact-ms'];

/** Without commas: a browser takes the last type of a list. */
const inertType =
  /^(application\/(json|problem\+json|x-ndjson|x-tar)|text\/(plain|event-stream))(;[\w =.;-]*)?$/;

export async function relayRequest(
  upstream: Upstream,
  clients: Clients,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<void> {
  const { raw } = request;
  const isWrite = raw.method !== 'GET' && raw.method !== 'HEAD';
  const signal = closeWith(reply.raw, upstream.connection);
  if (signal.aborted) return;
  const stream = new ReplyStream(request, reply, clients);
  const response = await send(upstream, raw, {
    headers: { connection: 'keep-alive', ...(isWrite && pickHeaders(raw.headers, bodyHeaders)) },
    body: isWrite ? raw : undefined,
    signal,
  });
  if (response === undefined || !isRelayed(response.status)) {
    if (!changesNothing(request.method, upstream.path))
      throw new OrionError('OUTCOME_UNKNOWN', 'The link to the member failed during the request.'); // F3
    throw response === undefined ? lost() : invalidResponse();
  }
  const { 'content-type': type = '' } = response.headers;
  const headers = {
    ...pickHeaders(response.headers, responseHeaders),
    'content-type': inertType.test(type) ? type : 'application/octet-stream', // F2
    'content-security-policy': "sandbox; default-src 'none'",
    'x-content-type-options': 'nosniff',
  };
  stream.start(response.status, headers, () => {});
  try {
    for await (const chunk of response.body) await stream.write(chunk as Buffer);
    stream.end();
  } catch {
    stream.end(lost());
  }
}

export async function relayUpgrade(
  upstream: Upstream,
  clients: Clients,
  request: IncomingMessage,
  head: Buffer,
): Promise<void> {
  const { socket } = request;
  const { connection } = upstream;
  const signal = closeWith(socket, connection);
  if (signal.aborted) return;
  socket.on('error', () => socket.destroy());
  clients.openStream({ socket, response: socket, onStop: () => socket.destroy() });
  const response = await send(upstream, request, {
    headers: { connection: 'upgrade', ...pickHeaders(request.headers, upgradeHeaders) },
    signal,
    allowsUpgrade: true,
  });
  if (response === undefined || (response.status === 101 && connection.destroyed)) throw lost();
  if (response.status !== 101) {
    const problem = await readMessage(response.body, problemSchema);
    const isKnown = problem !== undefined && Object.hasOwn(errorMeanings, problem.code);
    if (!isKnown || !isRelayed(errorMeanings[problem.code].status)) throw invalidResponse();
    throw new OrionError(problem.code, problem.detail);
  }
  socket.write(handshakeFor(request));
  socket.unshift(head);
  socket.pipe(connection).pipe(socket);
  connection.once('close', () => socket.destroySoon());
}

const lost = (): OrionError => new OrionError('NO_LEADER', 'Lost the link to the member; retry.');
const invalidResponse = (): OrionError =>
  new OrionError('CLUSTER_UNREACHABLE', 'The member sent an invalid response.');

/** The API has no redirects, and a 401 would end the caller's session at the hub. */
const isRelayed = (status: number): boolean =>
  (status >= 200 && status < 300) || status === 304 || (status >= 400 && status < 600 && status !== 401);

/** Passes only the listed headers of the client (F1). Resolves to undefined if the connection fails before the response. */
const send = (
  { connection, path, headers }: Upstream,
  request: IncomingMessage,
  options: Omit<StreamOptions, 'bytesMax'>,
): Promise<StreamedResponse | undefined> =>
  requestStream(
    { connection, path },
    {
      ...options,
      method: request.method,
      headers: { ...pickHeaders(request.headers, requestHeaders), ...options.headers, ...headers },
      bytesMax: Infinity, // The hub buffers nothing, and a watch has no end.
    },
  ).catch(() => undefined);

/** Closes `connection` and aborts the returned signal when `client` closes, or at once if it already has. */
function closeWith(client: Writable, connection: Duplex): AbortSignal {
  const closed = new AbortController();
  const close = (): void => {
    connection.destroy();
    closed.abort();
  };
  if (client.destroyed) close();
  else client.once('close', close);
  return closed.signal;
}

/** RFC 6455 §4.2.2. The hub selects the subprotocol itself, because the dashboard's list contains its ticket (F1). */
function handshakeFor({ headers }: IncomingMessage): string {
  const accept = createHash('sha1').update(
    `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`,
  );
  const protocols = headers['sec-websocket-protocol']?.split(',', 1) ?? [];
  return [
    'HTTP/1.1 101 Switching Protocols',
    'upgrade: websocket',
    'connection: upgrade',
    `sec-websocket-accept: ${accept.digest('base64')}`,
    ...protocols.map((protocol) => `sec-websocket-protocol: ${protocol}`),
    '\r\n',
  ].join('\r\n');
}
