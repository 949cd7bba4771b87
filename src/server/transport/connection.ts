// One TCP socket that carries frames in both directions.
// Owns: the socket, its decoder and its buffer limit. Does not own: the meaning of frames, or when to dial
// again.
// C1. Bytes are buffered only up to the limit given with each frame; beyond it the frame is dropped.
// C2. Frames sent in one turn of the event loop leave in one write, unless one is urgent.
// C3. `onEnd` is called exactly once, and no frame is delivered after it.
// C4. A connection that is not established within `limits.dialMs` is closed.

import type { Socket } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { isEncrypted } from './encryption.ts';
import { FrameDecoder } from './frames.ts';
import { transportLimits } from './limits.ts';

/** Which side closed a connection; `them` includes the network in between. */
export type EndedBy = 'us' | 'them';

export interface ConnectionHandlers {
  onFrame(value: unknown): void;
  onEnd(reason: string, by: EndedBy): void;
}

export class Connection {
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #decoder = new FrameDecoder();
  #handlers: ConnectionHandlers;
  readonly #cancelDeadline: () => void;
  #held = false;
  #ended = false;
  #corked = false;
  #heard = false;

  constructor(socket: Socket, clock: Clock, handlers: ConnectionHandlers) {
    this.#socket = socket;
    this.#clock = clock;
    this.#handlers = handlers;
    this.#cancelDeadline = clock.after(transportLimits.dialMs, () => this.close('handshake timed out'));
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('end', () => this.#close('closed by the other side', 'them'));
    socket.on('error', (error) => this.#close(error.message, 'them'));
    socket.on('close', () => this.#close('closed', 'them'));
  }

  get isEncrypted(): boolean {
    return isEncrypted(this.#socket);
  }

  /**
   * Returns false, and sends nothing, if `queueBytesMax` would be exceeded or the connection is closed. An
   * urgent frame does not wait for the end of this turn, unless earlier frames do.
   */
  send(frame: Uint8Array, queueBytesMax: number, isUrgent = false): boolean {
    if (this.#ended || this.#socket.writableLength + frame.length > queueBytesMax) return false;
    if (!this.#corked && !isUrgent) {
      this.#corked = true;
      this.#socket.cork();
      process.nextTick(() => {
        this.#corked = false;
        this.#socket.uncork();
      });
    }
    this.#socket.write(frame);
    return true;
  }

  /** Pauses reading and delivery until the connection is established. */
  hold(): void {
    this.#held = true;
    this.#socket.pause();
  }

  /** Makes it part of a link: cancels the deadline, and delivers frames to `handlers`, held ones first. */
  establish(handlers: ConnectionHandlers): void {
    this.#cancelDeadline();
    this.#handlers = handlers;
    this.#held = false;
    if (this.#ended) return;
    this.#deliver();
    this.#socket.resume();
  }

  /** True when a byte arrived since the last call. */
  takeHeard(): boolean {
    const heard = this.#heard;
    this.#heard = false;
    return heard;
  }

  /** Closes immediately; buffered data is lost. */
  close(reason: string): void {
    this.#close(reason, 'us');
  }

  /** Closes once `lastWord` is sent, or after `transportLimits.dialMs` if the other side does not read it. */
  closeWith(lastWord: Uint8Array, reason: string): void {
    if (this.#ended) return;
    this.#socket.end(lastWord);
    this.#socket.resume();
    const cancel = this.#clock.after(transportLimits.dialMs, () => this.#socket.destroy());
    this.#socket.once('close', cancel);
    this.#end(reason, 'us');
  }

  #close(reason: string, by: EndedBy): void {
    if (this.#ended) return; // perhaps with a final frame in flight
    this.#socket.destroy();
    this.#end(reason, by);
  }

  #end(reason: string, by: EndedBy): void {
    this.#ended = true;
    this.#cancelDeadline();
    this.#handlers.onEnd(reason, by);
  }

  #onData(chunk: Buffer): void {
    if (this.#ended) return;
    this.#heard = true;
    this.#decoder.push(chunk);
    this.#deliver();
  }

  #deliver(): void {
    while (!this.#held && !this.#ended) {
      const decoded = this.#decoder.next();
      if (decoded.kind === 'incomplete') return;
      if (decoded.kind === 'corrupt') return this.close(decoded.reason);
      this.#handlers.onFrame(decoded.value);
    }
  }
}
