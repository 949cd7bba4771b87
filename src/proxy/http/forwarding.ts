// Forwards one request to a replica over HTTP/1.1, and its response to the client.
//
// F1. A request that was sent is retried only if it is safe (RFC 9110, section 9.2.1), has no body, and no response has begun.
// F2. The slower side sets the pace: neither requests nor responses are buffered.

import type { Duplex } from 'node:stream';
import type { Backend } from '../backends.ts';
import type { Flow } from '../flow.ts';
import { recyclerOf } from '../read-buffers.ts';
import { splice } from '../splice.ts';
import type { BodySink, Exchange } from './exchange.ts';
import type { Watched } from './in-flight.ts';
import { httpLimits } from './limits.ts';
import { bodyTooLarge } from './pages.ts';
import { Passage, type Traffic } from './passage.ts';
import type { Receiver, ReplicaConnection } from './replica-connection.ts';
import type { ReplicaPool } from './replica-pool.ts';
import { requestHead } from './request-head.ts';
import type { ResponseHead } from './response-head.ts';
import type { Destination, OutgoingResponse, Route } from './route.ts';

const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

export class Forwarding extends Passage<ReplicaConnection> implements Receiver, Watched {
  slot = 0;
  readonly #pool: ReplicaPool;
  readonly #isRepeatable: boolean;
  #connection: ReplicaConnection | undefined;
  /** The connection came from the pool. */
  #isKept = false;
  #sent = 0;
  #sink: BodySink;
  #hasHead = false;
  #isEndless = false;
  /** The client applies backpressure. */
  #isFull = false;
  #activeMs: number;

  constructor(traffic: Traffic, pool: ReplicaPool, exchange: Exchange, to: Destination) {
    super(traffic, exchange, to);
    this.#pool = pool;
    this.#isRepeatable = exchange.body === undefined && safeMethods.has(exchange.method);
    this.#sink = exchange;
    this.#activeMs = traffic.nowMs;
    exchange.onDrain = () => this.#onClientDrain();
    exchange.onClosed = () => this.#onClosed();
    traffic.inFlight.add(this);
  }

  get #mayRepeat(): boolean {
    return !this.#hasHead && this.#isRepeatable && this.#sent < httpLimits.attemptsMax;
  }

  /** Whether the client has yet to read the response, possibly only its end, or to send more of its request. */
  get #awaitsClient(): boolean {
    const { body } = this.exchange;
    return this.isOver || this.#isFull || (body?.readableFlowing === true && !body.readableEnded);
  }

  /** Times out a silent client or replica, except on a published port. */
  poll(nowMs: number): void {
    const silentMs = nowMs - this.#activeMs - httpLimits.pollMs;
    const { timeoutMs } = this.to.route;
    if (this.#awaitsClient) {
      if (silentMs <= httpLimits.clientSilenceMs || this.exchange.client.published !== undefined) return;
      this.#giveUp(408, 'Timed out waiting for the client.');
    } else if (this.#connection !== undefined && this.#mayRepeat && this.shouldLeave) {
      this.#connection.destroy();
      this.onLost('its machine does not respond');
    } else if (!this.#isEndless && this.#connection !== undefined && silentMs > timeoutMs) {
      const text = `${this.#replicaName()} sent no data for ${timeoutMs / 1_000} seconds.`;
      this.ended('failed');
      this.#giveUp(504, `${text} To wait longer, raise the route's \`timeoutSeconds\`.`);
    }
  }

  onInformation({ status, headers }: ResponseHead): void {
    if (status === 100 || this.exchange.isClosed) return;
    try {
      this.exchange.inform(status, headers);
    } catch {} // a malformed hint must not fail the response
  }

  onHead(head: ResponseHead, isAlone: boolean): void {
    const { exchange, to } = this;
    this.#activeMs = this.traffic.nowMs;
    this.traffic.waiting.found(to.service);
    this.#isEndless = head.contentType?.startsWith('text/event-stream') === true;
    if (head.length !== undefined) head.headers.push('Content-Length', String(head.length));
    const response: OutgoingResponse = {
      head,
      replica: this.backend?.id ?? '',
      headers: head.headers,
      sink: undefined,
    };
    for (const onResponse of to.route.responseHooks) onResponse(exchange, response, to);
    const { headers, sink } = response;
    exchange.respond(head.status, headers, sink === undefined && head.length !== undefined);
    this.#hasHead = true;
    if (sink !== undefined) this.#sink = sink;
    if (isAlone) exchange.flush();
  }

  onBody(data: Buffer | undefined, isLast: boolean, trailers: readonly string[]): void {
    this.#activeMs = this.traffic.nowMs;
    const release = recyclerOf(data); // C3 of replica-connection.ts
    if (isLast) {
      this.#finish();
      this.#sink.end(data, trailers, release);
    } else if (data !== undefined && !this.#sink.write(data, release)) {
      this.#isFull = true; // F2
      this.#connection?.pause();
    }
  }

  onSwitch(head: ResponseHead, replica: Duplex, first: Buffer): void {
    if (this.exchange.upgrade === undefined) {
      replica.destroy();
      return this.onLost('it switched protocols without an upgrade request');
    }
    this.isOver = true;
    this.traffic.inFlight.delete(this);
    const client = this.exchange.switch(switchingHead(this.to.route, head));
    if (first.length > 0) client.write(first);
    splice(client, replica, () => this.ended('served'));
  }

  onDrain(): void {
    this.#activeMs = this.traffic.nowMs;
    this.exchange.body?.resume();
  }

  onLost(reason: string): void {
    this.#connection = undefined;
    // Servers close idle connections, which is not a failure.
    const hadEnded = this.#isKept && !this.#hasHead;
    this.ended(hadEnded ? 'served' : 'failed');
    const text = `${this.#replicaName()} did not send a complete response: ${reason}.`;
    if (this.#mayRepeat) {
      if (!hadEnded) this.exclude();
      if (this.next()) return; // F1
    }
    const { route, service } = this.to;
    this.#giveUp(
      502,
      route.upstream === undefined ? `${text} Run \`orion why ${service}\` for details.` : text,
    );
  }

  protected reach(backend: Backend): ReplicaConnection | Promise<ReplicaConnection> {
    const { port, upstream } = this.to.route;
    const flow = flowFor(this.exchange);
    // After a pooled connection failed, retry on a new one.
    const isFresh = this.#isKept || this.exchange.upgrade !== undefined;
    const kept = isFresh ? undefined : this.#pool.take(backend, port, flow, this.#isRepeatable);
    this.#isKept = kept !== undefined;
    return kept ?? this.#pool.open(backend, port, flow, upstream);
  }

  protected use(connection: ReplicaConnection): void {
    const { exchange, to } = this;
    this.#connection = connection;
    this.#sent += 1;
    this.#activeMs = this.traffic.nowMs;
    const head = requestHead(exchange, to.target, to.headChanges);
    connection.send(head, { method: exchange.method, isWhole: exchange.body === undefined }, this);
    if (exchange.body !== undefined) this.#sendBody(connection);
  }

  protected discard(connection: ReplicaConnection): void {
    connection.destroy();
  }

  #sendBody(connection: ReplicaConnection): void {
    const { body, bodyLength } = this.exchange;
    const isChunked = bodyLength === undefined;
    body?.on('data', (data: Buffer) => this.#sendPiece(connection, data, isChunked));
    body?.on('end', () => {
      this.#activeMs = this.traffic.nowMs; // The time until now was the client's.
      if (this.#connection === connection) connection.finish(isChunked);
    });
    this.exchange.continue();
  }

  #sendPiece(connection: ReplicaConnection, data: Buffer, isChunked: boolean): void {
    const { exchange } = this;
    const { bodyBytesMax } = this.to;
    exchange.bytesIn += data.length;
    if (this.#connection !== connection) return; // the replica responded early
    this.#activeMs = this.traffic.nowMs;
    if (bodyBytesMax !== undefined && exchange.bytesIn > bodyBytesMax)
      return this.#giveUp(413, bodyTooLarge(bodyBytesMax));
    if (!connection.write(data, isChunked)) exchange.body?.pause(); // F2
  }

  #onClientDrain(): void {
    this.#isFull = false;
    this.#activeMs = this.traffic.nowMs;
    this.#connection?.resume();
  }

  /** The client has the whole response, or is gone. */
  #onClosed(): void {
    this.traffic.inFlight.delete(this);
    if (this.isOver) return;
    this.#connection?.destroy();
    this.#finish();
  }

  #giveUp(status: number, text: string): void {
    this.#connection?.destroy();
    this.#finish();
    this.refuse(status, text);
  }

  #finish(): void {
    this.isOver = true;
    this.#connection = undefined;
    this.#activeMs = this.traffic.nowMs;
    this.ended('served');
  }

  #replicaName(): string {
    return this.to.route.upstream?.title ?? `${this.to.service}/${this.backend?.index}`;
  }
}

/** A stream never ends by itself, so no stop waits for it. Events in response to a POST, such as generated text, do end. */
function flowFor(exchange: Exchange): Flow {
  const { client, upgrade, method } = exchange;
  const isStream =
    (upgrade !== undefined && upgrade !== 'h2c') ||
    (method === 'GET' && exchange.header('accept')?.includes('text/event-stream') === true);
  return isStream ? { ...client.flow, kind: 'stream' } : client.flow;
}

/** The response with which both ends switch to another protocol. */
function switchingHead({ switchHooks }: Route, head: ResponseHead): string {
  const headers = switchHooks.reduce<readonly string[]>((before, onSwitch) => onSwitch(before), head.headers);
  let lines = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n';
  if (head.upgrade !== undefined) lines += `Upgrade: ${head.upgrade}\r\n`;
  for (let at = 0; at < headers.length; at += 2) lines += `${headers[at]}: ${headers[at + 1]}\r\n`;
  return `${lines}\r\n`;
}
