// The client's end of a tunnel: streams to and from a replica.

import { PassThrough, type Readable, Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import { type ApiEndpoint, authorization } from '../../lib/endpoint.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { TunnelFrame } from '../../protocol/agent/tunnel-frames.ts';
import type { TerminalSize, TunnelRequest } from '../../protocol/agent/tunnel.ts';
import { FrameSocket, writeTo } from './frame-socket.ts';

export interface Tunnel {
  /** To the program, port or file. Ending it is passed on. */
  readonly input: Writable;
  readonly output: Readable;
  /** Of a program without a terminal. */
  readonly errorOutput: Readable;
  resize(size: TerminalSize): void;
  signal(name: NodeJS.Signals): void;
  /** Ends everything at once, also the program. */
  close(): void;
  /** The program's exit code, or 0 if there is no program. Rejects if the tunnel fails. Output may still be unread. */
  readonly ended: Promise<number>;
}

/** Converts a peer's refusal to open the tunnel into an error. */
export type Refused = (status: number, body: string) => Error;

/** `check` rejects if the other end is dead although the connection is open. */
export async function openTunnel(
  peer: ApiEndpoint,
  path: string,
  request: TunnelRequest | undefined,
  options: { readonly refused: Refused; readonly check: () => Promise<void> },
): Promise<Tunnel> {
  const socket = await connected(peer, path, options.refused);
  if (request !== undefined) socket.send(JSON.stringify(request));
  const tunnel = new ClientTunnel(socket, options.check);
  socket.resume();
  return tunnel;
}

async function connected(peer: ApiEndpoint, path: string, refused: Refused): Promise<WebSocket> {
  const { openWebSocket } = await import('../net/peer-sockets.ts'); // Most commands never need `ws`.
  const socket = openWebSocket(peer, path, {
    handshakeTimeout: limits.tunnelOpenMs,
    maxPayload: limits.tunnelFrameBytesMax,
    perMessageDeflate: false,
    headers: authorization(peer),
  });
  return new Promise((resolve, reject) => {
    socket.once('open', () => {
      socket.pause(); // Until the tunnel listens.
      resolve(socket);
    });
    socket.on('error', reject);
    socket.once('unexpected-response', (_request, response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (part: string) => (text = (text + part).slice(0, limits.bodyBytesMax)));
      response.once('close', () => {
        reject(refused(response.statusCode ?? 0, text));
        socket.terminate();
      });
    });
  });
}

/** Consecutive failed checks before giving up: this machine may only be busy. */
const checksMax = 3;

class ClientTunnel implements Tunnel {
  readonly input: Writable;
  readonly output = new PassThrough();
  readonly errorOutput = new PassThrough();
  readonly ended: Promise<number>;
  readonly #frames: FrameSocket;
  #settle: (end: number | Error) => void = () => {};
  #failedChecks = 0;

  constructor(socket: WebSocket, check: () => Promise<void>) {
    this.ended = new Promise((resolve, reject) => {
      this.#settle = (end) => {
        this.output.end();
        this.errorOutput.end();
        if (typeof end === 'number') resolve(end);
        else reject(end);
      };
    });
    this.ended.catch(() => undefined); // The caller may attach its handler later.
    const looking = setInterval(() => void this.#look(check), limits.tunnelPingMs);
    this.#frames = new FrameSocket(socket, {
      onFrame: (frame) => this.#onFrame(frame),
      onClose: () => {
        clearInterval(looking);
        this.input.destroy();
        this.#settle(brokenOff());
      },
    });
    this.input = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        if (chunk.length === 0) done(); // An empty frame is the end.
        else void this.#frames.send('input', chunk).then(() => done());
      },
      final: (done) => void this.#frames.send('input').then(() => done()),
    });
    this.input.on('error', () => {}); // Reported through `ended`.
  }

  resize(size: TerminalSize): void {
    void this.#frames.send('resize', JSON.stringify(size));
  }

  signal(name: NodeJS.Signals): void {
    void this.#frames.send('signal', name);
  }

  close(): void {
    this.#frames.terminate();
  }

  #onFrame({ kind, data }: TunnelFrame): void | Promise<void> {
    switch (kind) {
      case 'output':
        if (data.length > 0) return writeTo(this.output, data);
        this.output.end();
        return undefined;
      case 'errorOutput':
        return writeTo(this.errorOutput, data);
      case 'exit':
        return this.#settle(Number(data.toString()));
      case 'error':
        return this.#settle(new OrionError('INVALID', data.toString()));
      default:
        return undefined; // Nodes do not send other frames.
    }
  }

  async #look(check: () => Promise<void>): Promise<void> {
    try {
      await check();
      this.#failedChecks = 0;
    } catch {
      this.#failedChecks += 1;
      if (this.#failedChecks >= checksMax) this.close();
    }
  }
}

const brokenOff = (): OrionError =>
  new OrionError(
    'UNREACHABLE',
    'The connection was lost: a peer or the node stopped, or the leader changed. Try again.',
  );
