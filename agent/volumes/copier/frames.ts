// Frames, of which indexes, spools, journals and connections consist: a length, a CRC-32 and a body.

import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { crc32 } from 'node:zlib';
import { messageOf } from '../../../src/lib/errors.ts';
import { isErrno } from '../../files.ts';
import { noBytes } from './entry.ts';
import { copierLimits } from './limits.ts';
import { Damage, type Work } from './work.ts';

const headerBytes = 8;
const chunkBytes = 2 * copierLimits.blockBytes;

const fsync = promisify(fs.fsync);

/** Collects frames, so that small ones share a write. */
export class FrameBuffer {
  #parts: Buffer[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes >= copierLimits.blockBytes;
  }

  add(body: Buffer): void {
    const header = Buffer.allocUnsafe(headerBytes);
    header.writeUInt32LE(body.length, 0);
    header.writeUInt32LE(crc32(body), 4);
    this.#parts.push(header, body);
    this.#bytes += headerBytes + body.length;
  }

  take(): Buffer {
    const bytes = Buffer.concat(this.#parts);
    this.#parts = [];
    this.#bytes = 0;
    return bytes;
  }
}

export class FrameParser {
  #head = noBytes;
  #tail: Buffer[] = [];
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  push(chunk: Buffer): void {
    this.#tail.push(chunk);
    this.#bytes += chunk.length;
  }

  /** Undefined until a frame is complete. Throws if it is corrupt. */
  next(): Buffer | undefined {
    if (!this.#has(headerBytes)) return undefined;
    const end = headerBytes + this.#head.readUInt32LE(0);
    if (end > copierLimits.frameBytesMax) throw new Error('a frame is too long');
    if (!this.#has(end)) return undefined;
    const body = this.#head.subarray(headerBytes, end);
    if (crc32(body) !== this.#head.readUInt32LE(4)) throw new Error('a frame has a wrong checksum');
    this.#head = this.#head.subarray(end);
    this.#bytes -= end;
    return body;
  }

  #has(bytes: number): boolean {
    if (this.#bytes < bytes) return false;
    if (this.#head.length < bytes) this.#head = Buffer.concat([this.#head, ...this.#tail.splice(0)]);
    return true;
  }
}

export function writeAll(file: number, bytes: Buffer, position: number): void {
  for (let done = 0; done < bytes.length;)
    done += fs.writeSync(file, bytes, done, bytes.length - done, position + done);
}

/** Creates `path` with the frames that `fill` adds. Does not sync it. */
export async function writeFrames<T>(
  path: string,
  work: Work,
  fill: (add: (body: Buffer) => void) => Promise<T>,
): Promise<T> {
  const file = fs.openSync(path, 'w', 0o600);
  const buffer = new FrameBuffer();
  let position = 0;
  const flush = (): void => {
    const bytes = buffer.take();
    work.claim(bytes.length);
    writeAll(file, bytes, position);
    position += bytes.length;
  };
  try {
    const result = await fill((body) => {
      buffer.add(body);
      if (buffer.isFull) flush();
    });
    flush();
    return result;
  } finally {
    fs.closeSync(file);
  }
}

/** Throws {@link Damage}. */
export function* readFrames(path: string): Generator<Buffer, void> {
  const parser = new FrameParser();
  let file: number | undefined;
  try {
    file = fs.openSync(path, 'r');
    for (;;) {
      const chunk = Buffer.allocUnsafe(chunkBytes);
      const length = fs.readSync(file, chunk);
      if (length === 0) break;
      parser.push(chunk.subarray(0, length));
      for (let body = parser.next(); body !== undefined; body = parser.next()) yield body;
    }
    if (!parser.isEmpty) throw new Error('it ends within a frame');
  } catch (error) {
    if (isErrno(error, 'EMFILE', 'ENFILE', 'ENOMEM')) throw error;
    throw new Damage(`${path} is damaged: ${messageOf(error)}`);
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

export async function syncFile(path: fs.PathLike): Promise<void> {
  const file = fs.openSync(path, 'r');
  try {
    await fsync(file);
  } finally {
    fs.closeSync(file);
  }
}
