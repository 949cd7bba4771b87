// Reads exact byte counts from a stream, buffering one chunk at a time.

import { OrionError } from '../../lib/errors.ts';

export class ByteReader {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #bytesMax: number;
  #held: Uint8Array = new Uint8Array();
  #received = 0;

  constructor(source: AsyncIterable<Uint8Array>, bytesMax: number) {
    this.#source = source[Symbol.asyncIterator]();
    this.#bytesMax = bytesMax;
  }

  /** Bytes consumed so far. */
  get bytesRead(): number {
    return this.#received - this.#held.length;
  }

  /** A copy of exactly `count` bytes. Throws `MALFORMED` if the stream ends first, and `TOO_LARGE` beyond `bytesMax`. */
  async take(count: number): Promise<Buffer> {
    if (count <= this.#held.length) {
      const taken = Buffer.from(this.#held.subarray(0, count));
      this.#held = this.#held.subarray(count);
      return taken;
    }
    const taken = Buffer.allocUnsafeSlow(count);
    for (let at = 0; at < count;) {
      const part = await this.next(count - at);
      taken.set(part, at);
      at += part.length;
    }
    return taken;
  }

  /** The next 1 to `countMax` bytes, without copying. Throws like {@link take}. */
  async next(countMax: number): Promise<Uint8Array> {
    while (this.#held.length === 0) {
      if (!(await this.#receive())) {
        throw new OrionError('MALFORMED', 'This archive is not complete: it ends in the middle of a file.');
      }
    }
    const part = this.#held.subarray(0, countMax);
    this.#held = this.#held.subarray(part.length);
    return part;
  }

  /** All that is left, without copying. Throws `TOO_LARGE`. */
  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    while (this.#held.length > 0 || (await this.#receive())) {
      const part = this.#held;
      this.#held = new Uint8Array();
      yield part;
    }
  }

  /** Reads to the end of the stream. */
  async drain(): Promise<void> {
    do this.#held = new Uint8Array();
    while (await this.#receive());
  }

  async close(): Promise<void> {
    await this.#source.return?.();
  }

  async #receive(): Promise<boolean> {
    const next = await this.#source.next();
    if (next.done === true) return false;
    this.#held = next.value;
    this.#received += next.value.length;
    if (this.#received <= this.#bytesMax) return true;
    throw new OrionError('TOO_LARGE', `This archive has more than ${this.#bytesMax} bytes.`);
  }
}
