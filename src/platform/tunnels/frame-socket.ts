// One end of a tunnel: frames over a WebSocket, with backpressure in both directions (T2 of tunnel.ts).

import { finished, PassThrough, type Readable, type Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import { limits } from '../../lib/limits.ts';
import { sleep } from '../../lib/until.ts';
import {
  decodeFrame,
  encodeFrame,
  type TunnelFrame,
  type TunnelFrameKind,
} from '../../protocol/agent/tunnel-frames.ts';
import { countGarbage } from '../process/buffer-garbage.ts';
import { noticeEnd } from './joining.ts';

export interface FrameHandler {
  /** Reading pauses while the returned promise is pending. Frames already received are still delivered. */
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
      countGarbage(data.length);
      const frame = isBinary ? decodeFrame(data) : undefined;
      if (frame === undefined) return socket.terminate();
      try {
        const taken = onFrame(frame);
        if (taken !== undefined) this.#holdBack(taken);
      } catch {
        socket.terminate(); // The frame is malformed.
      }
    });
    socket.on('close', onClose);
  }

  /** Resolves once the frame is sent or dropped. */
  async send(kind: TunnelFrameKind, data: Uint8Array | string = ''): Promise<void> {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data;
    countGarbage(bytes.length);
    for (let at = 0; at === 0 || at < bytes.length; at += dataBytesMax) {
      this.#sending += 1;
      await new Promise<void>((resolve) => {
        this.#socket.send(encodeFrame(kind, bytes.subarray(at, at + dataBytesMax)), () => resolve());
      });
      this.#sending -= 1;
      this.#sent += 1;
    }
  }

  /** Sends all of `source`. Resolves when it ends or fails. */
  async sendAll(kind: TunnelFrameKind, source: Readable): Promise<void> {
    // What arrives during a send shares the next frames. An engine writes small pieces, and each frame costs every hop a system call.
    const gathered = source.pipe(new PassThrough({ highWaterMark: 4 * dataBytesMax }), { end: false });
    finished(source, { writable: false }, () => gathered.end()); // The final frame reports a failure.
    for await (const chunk of gathered) await this.send(kind, chunk as Buffer);
    source.destroy();
  }

  /** Resolves when nothing was sent for `ms`, and nothing waits. */
  async quiet(ms: number): Promise<void> {
    let sent;
    do {
      sent = this.#sent;
      await sleep(ms);
    } while (this.#sending > 0 || this.#sent !== sent);
  }

  /** Sends the final frame. */
  async end(kind: 'exit' | 'error', words: string): Promise<void> {
    await this.send(kind, words);
    this.#socket.close();
  }

  /** Closes without a final frame. */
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

/** The frames that arrive together share one wait, since Node warns of more than ten listeners. */
const waits = new WeakMap<Writable, Promise<void>>();

/** Undefined, or a promise until `stream` takes more. */
export function writeTo(stream: Writable, data: Buffer): Promise<void> | undefined {
  if (stream.destroyed || stream.writableEnded || stream.write(data)) return undefined;
  const wait =
    waits.get(stream) ??
    new Promise<void>((resolve) => {
      const done = (): void => {
        waits.delete(stream);
        stream.off('drain', done).off('close', done);
        resolve();
      };
      stream.on('drain', done).on('close', done);
    });
  waits.set(stream, wait);
  return wait;
}
