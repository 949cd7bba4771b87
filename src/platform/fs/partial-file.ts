// A file that arrives in pieces, possibly from several sources and across restarts, and that must match a SHA-256 digest.
// Owns: the bytes of the file and their hash. Does not own: its name and directory, its sources, and the free space.
//
// P1. The file holds nothing but the received bytes, so its size is the offset at which any build resumes.
// P2. The file is never truncated, so others can read it while it grows.
// P3. Its content is durable before it gets its final name.

import { createHash, type Hash } from 'node:crypto';
import { once } from 'node:events';
import { constants, createReadStream } from 'node:fs';
import { chmod, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { finished } from 'node:stream/promises';
import { fsyncDirectory } from './durable-file.ts';

/** Small chunks, such as those of TLS, are joined into writes of up to this size. */
const bufferBytes = 1024 * 1024;
/** Hashing this much at once does not delay other work. */
const readBytes = 256 * 1024;

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export class PartialFile {
  readonly #path: string;
  #bytes: number;
  /** Covers all bytes of the file. Without it, `digest` reads them from the disk. */
  #hash: Hash | undefined;

  /** `bytes` is the size of the file, or 0 if it is missing. With `readsBack`, the digest always comes from the disk. */
  constructor(path: string, bytes: number, { readsBack = false } = {}) {
    this.#path = path;
    this.#bytes = bytes;
    this.#hash = bytes === 0 && !readsBack ? createHash('sha256') : undefined;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Creates a missing file, for its owner only. If `chunks` throws, the bytes so far are kept. With `flush`, they are durable. */
  async append(chunks: Chunks, { flush = false } = {}): Promise<void> {
    const handle = await open(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    const file = handle.createWriteStream({ start: this.#bytes, highWaterMark: bufferBytes, flush });
    file.on('error', () => {}); // `finished` reports it.
    let hash = this.#hash;
    this.#hash = undefined; // After a failed write, it would cover bytes that the file lacks.
    try {
      if ((await handle.stat()).size !== this.#bytes) hash = undefined; // Another program has changed the file.
      for await (const chunk of chunks) {
        if (file.errored !== null) break;
        hash?.update(chunk);
        if (!file.write(chunk)) await once(file, 'drain');
      }
    } finally {
      await finished(file.end());
      this.#bytes += file.bytesWritten;
      this.#hash = hash;
    }
  }

  /** Returns the SHA-256 of the content, in hex. `onRead` gets the size of each chunk that is read for it. */
  async digest({
    signal,
    onRead,
  }: { signal?: AbortSignal; onRead?: (bytes: number) => void } = {}): Promise<string> {
    if (this.#hash !== undefined) return this.#hash.copy().digest('hex');
    const hash = createHash('sha256');
    const chunks: AsyncIterable<Buffer> = createReadStream(this.#path, { highWaterMark: readBytes, signal });
    for await (const chunk of chunks) {
      hash.update(chunk);
      onRead?.(chunk.length);
    }
    return hash.digest('hex');
  }

  /** Durably renames the file, once the caller has verified its digest (P3). */
  async keepAs(path: string, mode?: number): Promise<void> {
    const handle = await open(this.#path);
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
    // After a crash, a file that still has its partial name must be writable.
    if (mode !== undefined) await chmod(this.#path, mode | 0o200);
    await rename(this.#path, path);
    if (mode !== undefined) await chmod(path, mode);
    await fsyncDirectory(dirname(path));
  }

  /** Removes the file, so that the next bytes start a new one. */
  async discard(): Promise<void> {
    await rm(this.#path, { force: true });
    this.#bytes = 0;
    this.#hash &&= createHash('sha256');
  }
}

/** Drops the first `bytes` of a source that starts before the end of the file. */
export async function* skipBytes(chunks: Chunks, bytes: number): AsyncGenerator<Uint8Array, void, undefined> {
  let left = bytes;
  for await (const chunk of chunks) {
    if (chunk.length > left) yield chunk.subarray(left);
    left = Math.max(0, left - chunk.length);
  }
}
