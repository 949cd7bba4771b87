// Both sides of gRPC on a connection that is already open. Calls have no deadline: they end with that connection.

import {
  connect,
  createServer,
  type Http2Stream,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import { unescape } from 'node:querystring';
import { Duplex, PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '../../lib/errors.ts';
import { MiB } from '../../lib/limits.ts';

export const grpcStatus = { ok: 0, unknown: 2, notFound: 5, unimplemented: 12 } as const;

/** A flag for compression, and the length. */
const prefixBytes = 5;
const messageBytesMax = 16 * MiB;
const contentType = { 'content-type': 'application/grpc' };

/** A call has ended with another status than `ok`. */
export class GrpcError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Passes each response to `onMessage`, and closes `connection`. Throws GrpcError, or another error if the call ends without a status. */
export async function callGrpc(
  connection: Duplex,
  method: string,
  request: Buffer,
  onMessage: (message: Buffer) => void,
): Promise<void> {
  // At a header of more than 64 KiB, Node silently stops reading. With this buffer, the close that follows is still noticed.
  const readable = connection.pipe(new PassThrough({ highWaterMark: messageBytesMax }));
  const session = connect('http://localhost', {
    createConnection: () => Duplex.from({ readable, writable: connection }),
    settings: { maxHeaderListSize: messageBytesMax },
  });
  const closed = new Error(`the connection was closed during ${method}`);
  session.on('error', () => {}); // The stream gets the error, too.
  connection.once('close', () => session.destroy(closed));
  try {
    const stream = session.request({ ':method': 'POST', ':path': method, te: 'trailers', ...contentType });
    const headers: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers']) stream.once(event, (more) => Object.assign(headers, more));
    stream.end(framed(request));
    for await (const message of messagesOf(stream)) onMessage(message);
    const { 'grpc-status': status, 'grpc-message': message = '' } = headers;
    if (status === undefined) throw closed;
    if (Number(status) !== grpcStatus.ok) throw new GrpcError(Number(status), unescape(String(message)));
  } finally {
    session.close();
  }
}

/** Yields the responses of one call. A GrpcError sets its status. */
export type GrpcMethod = (
  requests: AsyncIterable<Buffer>,
  headers: IncomingHttpHeaders,
) => AsyncIterable<Buffer>;

/** A method with one request and one response. */
export const unary = (respond: (request: Buffer) => Buffer | Promise<Buffer>): GrpcMethod =>
  async function* method(requests) {
    for await (const request of requests) yield await respond(request);
  };

/** `methods`: by their paths. */
export function serveGrpc(connection: Duplex, methods: ReadonlyMap<string, GrpcMethod>): void {
  const onCall = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void => {
    let trailers: object = { 'grpc-status': grpcStatus.ok };
    async function* responses(): AsyncGenerator<Buffer> {
      try {
        const method = methods.get(headers[':path'] ?? '');
        if (method === undefined) throw new GrpcError(grpcStatus.unimplemented, 'unknown method');
        for await (const message of method(messagesOf(stream), headers)) yield framed(message);
      } catch (error) {
        const status = error instanceof GrpcError ? error.status : grpcStatus.unknown;
        trailers = { 'grpc-status': status, 'grpc-message': encodeURIComponent(messageOf(error)) };
      }
    }
    stream.on('error', () => {}); // The caller has cancelled the call.
    if (stream.closed) return;
    stream.respond({ ':status': 200, ...contentType }, { waitForTrailers: true });
    stream.once('wantTrailers', () => stream.sendTrailers({ ...trailers }));
    pipeline(responses, stream).catch(() => {});
  };
  createServer().on('stream', onCall).emit('connection', connection);
}

function framed(message: Buffer): Buffer {
  const prefix = Buffer.alloc(prefixBytes);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

async function* messagesOf(stream: Http2Stream): AsyncGenerator<Buffer> {
  let pending = Buffer.alloc(0);
  for await (const piece of stream.iterator({ destroyOnReturn: false })) {
    pending = Buffer.concat([pending, piece as Buffer]);
    while (pending.length >= prefixBytes) {
      const end = prefixBytes + pending.readUInt32BE(1);
      if (end > messageBytesMax) throw new Error(`a gRPC message has more than ${messageBytesMax} bytes`);
      if (pending.length < end) break;
      yield pending.subarray(prefixBytes, end);
      pending = pending.subarray(end);
    }
  }
}
