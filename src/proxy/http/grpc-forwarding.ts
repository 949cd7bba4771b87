// Forwards a gRPC call: HTTP/2 on both sides, full duplex, with the result in trailers.

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import type { Backend } from '../backends.ts';
import { Exchange2 } from './exchange-2.ts';
import type { Exchange } from './exchange.ts';
import type { GrpcSessions } from './grpc-sessions.ts';
import { collected } from './headers-2.ts';
import { Passage, type Traffic } from './passage.ts';
import { passedHeaders, passedHost } from './request-head.ts';
import type { Destination } from './route.ts';

/** Other requests over HTTP/2 go to services over HTTP/1.1, which all of them speak. */
export const isGrpc = (exchange: Exchange): exchange is Exchange2 =>
  exchange instanceof Exchange2 &&
  /^application\/grpc(?:$|[+; ])/i.test(exchange.header('content-type') ?? '');

/** The gRPC status UNAVAILABLE. */
const unavailable = '14';

export class GrpcForwarding extends Passage<ClientHttp2Session> {
  readonly #sessions: GrpcSessions;
  readonly #client: Exchange2;
  #call: ClientHttp2Stream | undefined;

  constructor(traffic: Traffic, sessions: GrpcSessions, exchange: Exchange2, to: Destination) {
    super(traffic, exchange, to);
    this.#sessions = sessions;
    this.#client = exchange;
    exchange.onClosed = () => {
      this.isOver = true;
      this.#call?.close(constants.NGHTTP2_CANCEL);
      this.ended('served');
    };
  }

  protected async reach(backend: Backend): Promise<ClientHttp2Session> {
    const session = await this.#sessions.get(backend, this.to.route.port, this.exchange.client.flow);
    if (session.closed || session.destroyed) throw new Error('it closed the connection');
    return session;
  }

  protected use(session: ClientHttp2Session): void {
    const { exchange, to } = this;
    const { stream } = this.#client;
    const call = session.request(this.#headers(), { endStream: exchange.body === undefined });
    this.#call = call;
    let trailers: IncomingHttpHeaders = {};
    call.on('response', (headers, flags) => {
      this.traffic.waiting.found(to.service);
      const isAll = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
      try {
        if (!this.#client.isGone)
          stream.respond({ ...headers }, isAll ? { endStream: true } : { waitForTrailers: true });
        exchange.status = headers[':status'] ?? 0;
      } catch {
        call.unpipe(stream).destroy(); // Node accepts headers that it refuses to send
      }
    });
    call.on('trailers', (received) => (trailers = received));
    stream.on('wantTrailers', () => {
      try {
        stream.sendTrailers({ ...trailers });
      } catch {
        stream.close(constants.NGHTTP2_PROTOCOL_ERROR);
      }
    });
    stream.on('data', (data: Buffer) => (exchange.bytesIn += data.length));
    call.on('data', (data: Buffer) => (exchange.bytesOut += data.length));
    stream.pipe(call).pipe(stream);
    call.on('error', ignore);
    call.on('close', () => this.#onEnd(call));
  }

  protected discard(): void {} // the session is shared

  protected override refuse(status: number, text: string): void {
    this.isOver = true;
    this.exchange.problem = text;
    if (this.#client.isGone) return;
    this.exchange.status = status;
    const headers = { 'content-type': 'application/grpc', 'grpc-status': unavailable, 'grpc-message': text };
    this.#client.stream.respond({ ':status': 200, ...headers }, { endStream: true });
    this.#client.stopRequest();
  }

  #onEnd({ rstCode }: ClientHttp2Stream): void {
    if (this.isOver) return;
    const isWhole = rstCode === constants.NGHTTP2_NO_ERROR && this.exchange.status !== 0;
    this.ended(isWhole ? 'served' : 'failed');
    if (isWhole) return this.#client.stopRequest();
    const text = `${this.to.service}/${this.backend?.index} did not send a complete response.`;
    if (this.exchange.status === 0) return this.refuse(502, text);
    this.exchange.problem = text;
    this.#client.stream.close(rstCode === 0 ? constants.NGHTTP2_INTERNAL_ERROR : rstCode);
  }

  #headers(): OutgoingHttpHeaders {
    const { exchange, to } = this;
    const { headChanges } = to;
    const lines: string[] = [];
    passedHeaders(exchange, headChanges, (name, value) => lines.push(name, value));
    return {
      ...collected(lines),
      ':method': exchange.method,
      ':path': to.target,
      ':authority': passedHost(exchange, headChanges),
      te: 'trailers',
    };
  }
}

const ignore = (): void => {};
