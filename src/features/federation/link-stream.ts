// One connection inside a link, with its own flow control: the sender stops once a window of its data is unread.
// It has no half-open state, which neither HTTP nor WebSockets need.

import { Duplex } from 'node:stream';
import { federationLimits } from './limits.ts';

/** Sends frames to the other end of this stream. */
interface Wire {
  /** `onSent`: the operating system has taken the data. */
  data(bytes: Buffer, onSent: () => void): void;
  credit(bytes: number): void;
  close(): void;
}

const { streamWindowBytes, frameBytesMax, frameCostBytes } = federationLimits;

export class LinkStream extends Duplex {
  readonly #wire: Wire;
  #credit: number = streamWindowBytes;
  /** Received, and not yet credited. */
  #owed = 0;
  /** Continues a write that waits for credit. */
  #resume: (() => void) | undefined;
  #isRemoteClosed = false;

  constructor(wire: Wire) {
    super({ allowHalfOpen: false });
    this.#wire = wire;
    this.on('error', () => {}).once('finish', () => this.destroy());
  }

  /** Throws if the sender had no credit. */
  onData(bytes: Buffer): void {
    if (this.#owed >= streamWindowBytes) throw new Error('the stream exceeded its window');
    this.#owed += bytes.length + frameCostBytes;
    this.push(Buffer.from(bytes)); // A slice would retain the whole buffer of the socket.
  }

  onCredit(bytes: number): void {
    this.#credit += bytes;
    this.#resume?.();
  }

  /** Data that has arrived can still be read. Writes are discarded. */
  onRemoteClose(): void {
    this.#isRemoteClosed = true;
    this.push(null);
    this.#resume?.();
  }

  override _read(): void {
    if (this.#owed < streamWindowBytes / 4) return;
    this.#wire.credit(this.#owed);
    this.#owed = 0;
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.#send(Buffer.concat(chunks.map(({ chunk }) => chunk)), done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#isRemoteClosed) this.#wire.close();
    this.#resume?.();
    done(error);
  }

  /** One frame at a time, so that streams take turns. */
  #send(rest: Buffer, done: () => void): void {
    this.#resume = undefined;
    if (rest.length === 0 || this.#isRemoteClosed || this.destroyed) return done();
    if (this.#credit <= 0) {
      this.#resume = () => this.#send(rest, done);
      return;
    }
    const piece = rest.subarray(0, frameBytesMax);
    this.#credit -= piece.length + frameCostBytes;
    this.#wire.data(piece, () => this.#send(rest.subarray(piece.length), done));
  }
}
