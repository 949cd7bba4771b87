// One end of a tunnel: frames over a WebSocket, sent and taken no faster than the other end takes and sends them (T2 of tunnel.ts).

import type { Readable, Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import { limits } from '../../lib/limits.ts';
import {
  decodeFrame,
  encodeFrame,
  type TunnelFrame,
  type TunnelFrameKind,
} from '../../protocol/agent/tunnel-frames.ts';
import { noticeEnd } from './joining.ts';

export interface FrameHandler {
  /** While a promise is open, nothing more is read, except what has arrived already. */
  readonly onFrame: (frame: TunnelFrame) => void | Promise<void>;
  /** Called once. */
  readonly onClose: () => void;
}

const dataBytesMax = limits.tunnelFrameBytesMax - 1;

export class FrameSocket {
  readonly #socket: WebSocket;
  /** Frames that were not taken yet. */
  #open = 0;
  #sent = 0;
  #sending = 0;

  /** `socket` is open. */
  constructor(socket: WebSocket, { onFrame, onClose }: FrameHandler) {
    this.#socket = socket;
    noticeEnd(socket);
    socket.on('message', (data: Buffer, isBinary: boolean) => {
      const frame = isBinary ? decodeFrame(data) : undefined;
      if (frame === undefined) return socket.terminate();
      try {
        const taken = onFrame(frame);
        if (taken !== undefined) this.#holdBack(taken);
      } catch {
        socket.terminate(); // It is not what its kind says.
      }
    });
    socket.on('close', onClose);
  }

  /** Resolves when it is on its way, or never will be. */
  async send(kind: TunnelFrameKind, data: Uint8Array | string = ''): Promise<void> {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data;
    for (let at = 0; at === 0 || at < bytes.length; at += dataBytesMax) {
      this.#sending += 1;
      await new Promise<void>((resolve) => {
        this.#socket.send(encodeFrame(kind, bytes.subarray(at, at + dataBytesMax)), () => resolve());
      });
      this.#sending -= 1;
      this.#sent += 1;
    }
  }

  /** Sends all that `source` gives. Resolves at its end, also if it breaks off. */
  async sendAll(kind: TunnelFrameKind, source: Readable): Promise<void> {
    try {
      for await (const chunk of source) await this.send(kind, chunk as Buffer);
    } catch {
      // The other end is told by the last frame.
    }
  }

  /** Resolves when nothing was sent for `ms`, and nothing waits. */
  async quiet(ms: number): Promise<void> {
    let sent;
    do {
      sent = this.#sent;
      await new Promise((resolve) => setTimeout(resolve, ms));
    } while (this.#sending > 0 || this.#sent !== sent);
  }

  /** The last word. */
  async end(kind: 'exit' | 'error', words: string): Promise<void> {
    await this.send(kind, words);
    this.#socket.close();
  }

  /** Without a word. */
  terminate(): void {
    this.#socket.terminate();
  }

  #holdBack(taken: Promise<void>): void {
    this.#open += 1;
    this.#socket.pause();
    const done = (): void => {
      this.#open -= 1;
      if (this.#open === 0) this.#socket.resume();
    };
    taken.then(done, () => this.#socket.terminate());
  }
}

/** Undefined, or a promise until `stream` takes more. */
export function writeTo(stream: Writable, data: Buffer): Promise<void> | undefined {
  if (stream.destroyed || stream.writableEnded || stream.write(data)) return undefined;
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off('drain', done);
      stream.off('close', done);
      resolve();
    };
    stream.on('drain', done);
    stream.on('close', done);
  });
}
