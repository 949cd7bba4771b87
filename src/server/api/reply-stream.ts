// Streamed responses, with backpressure.

import type { FastifyReply, FastifyRequest } from 'fastify';
import type { OrionError } from '../../lib/errors.ts';
import type { Clients, ClientSocket } from './clients.ts';

/** One streamed response. Before `start`, an error becomes a problem document; after it, the stream is aborted. */
export class ReplyStream {
  readonly #reply: FastifyReply;
  readonly #socket: ClientSocket;
  readonly #clients: Clients;
  /** Shared by all writes that wait: a log has one for each replica. */
  #drained: Promise<void> | undefined;

  /** Throws RATE_LIMITED or BUSY. */
  constructor(request: FastifyRequest, reply: FastifyReply, clients: Clients) {
    this.#reply = reply;
    this.#socket = request.raw.socket;
    this.#clients = clients;
    const { raw: response } = reply;
    clients.openStream({ socket: this.#socket, response, onStop: (error) => this.end(error) });
  }

  /** `onGone` is called when the reader goes away, or the stream has ended. */
  start(status: number, headers: Readonly<Record<string, string>>, onGone: () => void): void {
    this.#reply.hijack();
    const { raw } = this.#reply;
    if (raw.destroyed || raw.headersSent) return onGone(); // The error of its deadline may have been sent.
    raw.on('close', onGone);
    raw.writeHead(status, { ...headers, 'cache-control': 'no-store' });
    raw.flushHeaders();
  }

  /** Resolves when the reader can take more, or has gone. */
  write(chunk: string | Uint8Array): Promise<void> {
    const { raw } = this.#reply;
    if (raw.destroyed || raw.writableEnded || raw.write(chunk)) return Promise.resolve();
    this.#clients.onWaiting(this.#socket, true);
    this.#drained ??= new Promise((resolve) => {
      const done = (): void => {
        this.#drained = undefined;
        this.#clients.onWaiting(this.#socket, false);
        raw.off('drain', done);
        raw.off('close', done);
        resolve();
      };
      raw.on('drain', done);
      raw.on('close', done);
    });
    return this.#drained;
  }

  /** An end is an end; a stream that broke off is cut, so that no reader takes it for whole. */
  end(error?: OrionError): void {
    if (error === undefined) this.#reply.raw.end();
    else this.#reply.raw.destroy();
  }
}
