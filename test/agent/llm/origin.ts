// A web server on loopback with one file, which counts what it sends.

import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { onTestFinished } from 'vitest';

export const MiB = 1024 ** 2;

export class Origin {
  readonly sha256: string;
  readonly bytes: number;
  /** Redirects to the file, as model hubs do. */
  url = '';
  /** The first byte that each request asked for. */
  readonly offsets: number[] = [];
  sentBytes = 0;
  /** The first response stalls at this byte. */
  stallAt: number | undefined;
  /** Without ranges and without a length. */
  isPlain = false;
  readonly #block = randomBytes(MiB);
  readonly #server = createServer((request, response) => void this.#serve(request, response).catch(() => {}));

  private constructor(mebibytes: number) {
    this.bytes = mebibytes * MiB;
    const hash = createHash('sha256');
    for (const chunk of this.read(0)) hash.update(chunk);
    this.sha256 = hash.digest('hex');
  }

  static async start(mebibytes = 4): Promise<Origin> {
    const origin = new Origin(mebibytes);
    const server = origin.#server;
    await once(server.listen(0, '127.0.0.1'), 'listening');
    origin.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/latest`;
    onTestFinished(() => server.close().closeAllConnections());
    return origin;
  }

  cut(): void {
    this.#server.closeAllConnections();
  }

  /** `end` is a whole number of MiB. */
  *read(start: number, end = this.bytes): Generator<Buffer, void, undefined> {
    for (let at = start; at < end; at += MiB - (at % MiB)) {
      const block = Buffer.from(this.#block);
      block.writeUInt32BE(Math.floor(at / MiB));
      yield block.subarray(at % MiB);
    }
  }

  async #serve({ url, headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    if (url === '/latest') return void response.writeHead(302, { location: '/file' }).end();
    if (url !== '/file') return void response.writeHead(404).end();
    const offset = Number(/\d+/.exec(headers.range ?? '')?.[0] ?? 0);
    const end = this.offsets.push(offset) === 1 ? this.stallAt : undefined;
    const start = this.isPlain ? 0 : offset;
    if (start >= this.bytes) return void response.writeHead(416).end();
    if (start > 0)
      response.writeHead(206, { 'content-range': `bytes ${start}-${this.bytes - 1}/${this.bytes}` });
    else response.writeHead(200, this.isPlain ? {} : { 'content-length': this.bytes });
    this.sentBytes += (end ?? this.bytes) - start;
    await pipeline(this.read(start, end), response, { end: end === undefined });
  }
}
