// Splits the output of `docker save` into blobs that can be read again. They are kept in one unlinked file, so a crash leaves nothing
// behind. Layers are found by their digests, because their paths and their compression differ between engines.

import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { z } from 'zod';
import { OrionError } from '../../lib/errors.ts';
import { type ImageBlob, imageConfigBytesMax, type StoredImage } from '../../model/services/stored-image.ts';
import { ByteReader } from '../tar/byte-reader.ts';
import { nextEntry } from '../tar/next-entry.ts';
import { paddedBytes } from '../tar/tar-header.ts';
import { parseImageConfig } from './image-config.ts';

const readBytes = 256 * 1024;
const gzipMagic = Buffer.from([0x1f, 0x8b, 0x08]);
const manifestSchema = z.array(z.object({ Config: z.string() })).length(1);

export class SavedImage {
  readonly #file: FileHandle;
  readonly #byPath = new Map<string, ImageBlob>();
  /** By digest. */
  readonly #positions = new Map<string, number>();
  #end = 0;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  static async open(directory: string): Promise<SavedImage> {
    const path = join(directory, `orion-image-${randomUUID()}`);
    const file = await open(path, 'ax+', 0o600);
    await unlink(path);
    return new SavedImage(file);
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Throws INVALID or MALFORMED unless `tar` has exactly one complete image. */
  async receive(tar: AsyncIterable<Uint8Array>): Promise<StoredImage> {
    const reader = new ByteReader(tar, Infinity);
    try {
      for (let entry = await nextEntry(reader); entry !== undefined; entry = await nextEntry(reader)) {
        if (entry.kind === 'file') this.#byPath.set(entry.path, await this.#append(reader, entry.bytes));
        await reader.take(paddedBytes(entry.bytes) - entry.bytes);
      }
      await reader.drain();
    } finally {
      await reader.close();
    }
    const manifest = manifestSchema.safeParse(JSON.parse(await text(this.read(this.#json('manifest.json')))));
    const path = manifest.data?.[0]?.Config;
    if (path === undefined)
      throw new OrionError('INVALID', 'Expected exactly one image: name it with its tag.');
    const config = this.#json(path);
    const { arch, layers, port } = parseImageConfig(await text(this.read(config)));
    return {
      arch,
      config,
      layers: layers.map((digest) => this.#layer(digest)),
      ...(port !== undefined && { port }),
    };
  }

  async *read({ digest, bytes }: ImageBlob, offset = 0): AsyncGenerator<Uint8Array, void, undefined> {
    const start = this.#positions.get(digest) ?? this.#end;
    for (let at = offset; at < bytes;) {
      const buffer = Buffer.allocUnsafe(Math.min(readBytes, bytes - at));
      const { bytesRead } = await this.#file.read(buffer, 0, buffer.length, start + at);
      if (bytesRead === 0) return;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  async #append(reader: ByteReader, bytes: number): Promise<ImageBlob> {
    const start = this.#end;
    const hash = createHash('sha256');
    const head = await reader.take(Math.min(bytes, gzipMagic.length));
    async function* content(): AsyncGenerator<Uint8Array, void, undefined> {
      yield head;
      for (let left = bytes - head.length; left > 0; left -= readBytes)
        yield await reader.take(Math.min(left, readBytes));
    }
    const write = async (pieces: AsyncIterable<Uint8Array>): Promise<void> => {
      for await (const piece of pieces) {
        hash.update(piece);
        await this.#file.appendFile(piece);
        this.#end += piece.length;
      }
    };
    if (head.equals(gzipMagic)) await pipeline(content, createGunzip({ chunkSize: readBytes }), write);
    else await write(content());
    const digest = `sha256:${hash.digest('hex')}`;
    this.#positions.set(digest, start);
    return { digest, bytes: this.#end - start };
  }

  #json(path: string): ImageBlob {
    const blob = this.#byPath.get(path);
    if (blob !== undefined && blob.bytes <= imageConfigBytesMax) return blob;
    throw new OrionError('INVALID', `The exported image has no usable ${path}.`);
  }

  #layer(digest: string): ImageBlob {
    const blob = [...this.#byPath.values()].find((one) => one.digest === digest);
    if (blob !== undefined) return blob;
    throw new OrionError(
      'INVALID',
      `The exported image lacks the layer ${digest}, or has it in another compression than gzip.`,
    );
  }
}
