// An incremental parser for a chunked response body (RFC 9112, section 7.1).

type State = 'size' | 'data' | 'data-end' | 'trailer' | 'complete';

export class ChunkedBody {
  #state: State = 'size';
  #left = 0;
  /** The beginning of a line whose end has not arrived. */
  #line = '';
  /** Name, value, name, value. */
  readonly trailers: string[] = [];

  get isComplete(): boolean {
    return this.#state === 'complete';
  }

  /** Joins the chunks in `bytes` in place. `length`: how many bytes belong to the body. Error messages are sentence fragments. */
  read(bytes: Buffer): { readonly data: Buffer; readonly length: number } {
    let joined = 0;
    let at = 0;
    while (at < bytes.length && this.#state !== 'complete') {
      if (this.#state === 'data') {
        const end = Math.min(at + this.#left, bytes.length);
        this.#left -= end - at;
        if (this.#left === 0) this.#state = 'data-end';
        joined += bytes.copy(bytes, joined, at, end);
        at = end;
        continue;
      }
      const end = bytes.indexOf(10, at);
      this.#line += bytes.toString('latin1', at, end < 0 ? bytes.length : end);
      if (this.#line.length > lineMax) throw new Error('a line of its chunked response is too long');
      at = end < 0 ? bytes.length : end + 1;
      if (end < 0) break;
      const line = this.#line.endsWith('\r') ? this.#line.slice(0, -1) : this.#line;
      this.#line = '';
      this.#onLine(line);
    }
    return { data: bytes.subarray(0, joined), length: at };
  }

  #onLine(line: string): void {
    if (this.#state === 'data-end') {
      if (line !== '') throw new Error('a chunk of its response is longer than its declared size');
      this.#state = 'size';
    } else if (this.#state === 'size') {
      const size = /^([\da-f]{1,12})[ \t]*(?:;.*)?$/i.exec(line)?.[1];
      if (size === undefined) throw new Error('a chunk of its response has no size');
      this.#left = Number.parseInt(size, 16);
      this.#state = this.#left === 0 ? 'trailer' : 'data';
    } else if (line === '') {
      this.#state = 'complete';
    } else {
      const colon = line.indexOf(':');
      if (colon <= 0 || this.trailers.length >= trailersMax) throw new Error('its trailers are invalid');
      this.trailers.push(line.slice(0, colon), line.slice(colon + 1).trim());
    }
  }
}

const lineMax = 16_384;
/** Twice the number of trailers. */
const trailersMax = 128;
