// Forwards requests to a component's host. Deadlines, error responses and shutdown are here, so they are the same for both hosts.

import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { finished } from 'node:stream/promises';
import { messageOf } from '../../../../src/lib/errors.ts';
import { requestStream } from '../../../../src/platform/net/request.ts';
import { openTcp } from '../../../../src/platform/net/sockets.ts';
import { hopByHop, type Host, log } from './host.ts';

const http = process.getBuiltinModule('node:http'); // An import would also load undici.

/** Running and waiting requests. */
const requestsMax = 256;
/** Longer than proxies keep an idle connection. */
const keepAliveMs = 75_000;

const errorTexts = {
  500: 'The component failed.',
  503: 'Too many requests are waiting.',
  504: 'The component timed out.',
};

class DeadlineError extends Error {}

export class ComponentServer {
  readonly #host: Promise<Host>;
  readonly #timeoutSeconds: number;
  readonly #requests = new Set<Promise<unknown>>();
  readonly #server = http.createServer({ keepAliveTimeout: keepAliveMs }, (request, response) =>
    this.#onRequest(request, response),
  );

  constructor(host: Promise<Host>, timeoutSeconds: number) {
    this.#host = host;
    this.#timeoutSeconds = timeoutSeconds;
  }

  async listen(port: number): Promise<void> {
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
  }

  /** Stops listening, and waits for the requests in flight. */
  async drain(): Promise<void> {
    this.#server.close();
    while (this.#requests.size > 0) await Promise.all(this.#requests);
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    if (!this.#server.listening) response.setHeader('connection', 'close');
    if (this.#requests.size >= requestsMax) return fail(response, 503);
    const handled = this.#handle(request, response).catch((error: unknown) => {
      // The query may hold credentials.
      log(`${request.method} ${request.url?.split('?')[0]}: ${messageOf(error)}`);
      fail(response, error instanceof DeadlineError ? 504 : 500);
    });
    const sent: Promise<unknown> = Promise.allSettled([handled, finished(response)]).then(() =>
      this.#requests.delete(sent),
    );
    this.#requests.add(sent);
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const lease = await (await this.#host).acquire();
    if (request.destroyed) return lease.release('done');
    const over = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    try {
      await new Promise((resolve, reject) => {
        const seconds = this.#timeoutSeconds;
        const message = `stopped after ${seconds} s (wasm.timeoutSeconds)`;
        timer = setTimeout(() => reject(new DeadlineError(message)), seconds * 1_000);
        Promise.all([forward(request, response, lease.port, over.signal), lease.finished]).then(
          resolve,
          reject,
        );
      });
      lease.release('done');
    } catch (error) {
      lease.release('failed');
      throw error;
    } finally {
      clearTimeout(timer);
      over.abort();
    }
  }
}

/** Resolves at the end of the host's response. */
async function forward(
  request: IncomingMessage,
  response: ServerResponse,
  port: number,
  over: AbortSignal,
): Promise<void> {
  const { method, url: path = '/' } = request;
  // With `close`, a host that responds without reading the body would reset the connection.
  const headers = { ...request.headers, connection: 'keep-alive' };
  const connection = openTcp({ host: '127.0.0.1', port }, { noDelay: true }).on('error', () => {});
  over.addEventListener('abort', () => {
    connection.destroy();
    request.unpipe().resume();
  });
  const { status, body: reply } = await requestStream(
    { connection, path },
    { method, headers, body: request, signal: over, bytesMax: Infinity },
  );
  const endToEnd = Object.entries(reply.headersDistinct).filter(([name]) => !hopByHop.has(name));
  response.writeHead(status, Object.fromEntries(endToEnd)).flushHeaders();
  // An instance whose client has left runs to its end: it may be writing a file.
  if (response.destroyed) reply.resume();
  else reply.pipe(response).on('close', () => reply.resume());
  await finished(reply);
}

function fail(response: ServerResponse, status: keyof typeof errorTexts): void {
  if (!response.headersSent)
    response
      .writeHead(status, { 'content-type': 'text/plain; charset=utf-8' })
      .end(`${errorTexts[status]}\n`);
  else if (!response.writableEnded) response.destroy();
}
