// The record format of indexes, spools, journals and connections. A *frame* is a length, a CRC-32 and a body.
// `writeFrames` and `readFrames` handle files, and `FrameBuffer` and `FrameParser` handle streams.

import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { crc32 } from 'node:zlib';
import { isInconclusive, messageOf } from '../../../src/lib/errors.ts';
import { syncBranchesOf } from '../../file-systems/operations.ts';
import { noBytes } from './entry.ts';
import { copierLimits } from './limits.ts';
import { Damage, type Work } from './work.ts';

export const headerBytes = 8;
const chunkBytes = 4 * copierLimits.blockBytes;

export const fsync: (file: number) => Promise<void> = promisify(fs.fsync);

/** A buffer of at least `bytes` that begins with `kept`. Reuse matters: the garbage collector frees large buffers late. */
function withCapacity(buffer: Buffer, kept: Buffer, bytes: number): Buffer {
  const larger = bytes <= buffer.length ? buffer : Buffer.allocUnsafe(Math.max(bytes, 2 * buffer.length));
  kept.copy(larger);
  return larger;
}

/** Collects frames, so that small ones share a write. */
export class FrameBuffer {
  #buffer = noBytes;
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes >= chunkBytes;
  }

  /** Adds one frame, whose body is a copy of `parts`. */
  add(...parts: readonly Buffer[]): void {
    const start = this.#bytes + headerBytes;
    const end = parts.reduce((sum, { length }) => sum + length, start);
    if (end > this.#buffer.length)
      this.#buffer = withCapacity(this.#buffer, this.#buffer.subarray(0, this.#bytes), end);
    let at = start;
    for (const part of parts) at += part.copy(this.#buffer, at);
    this.#buffer.writeUInt32LE(end - start, this.#bytes);
    this.#buffer.writeUInt32LE(crc32(this.#buffer.subarray(start, end)), this.#bytes + 4);
    this.#bytes = end;
  }

  /** Valid until the next `add`. */
  take(): Buffer {
    const bytes = this.#buffer.subarray(0, this.#bytes);
    this.#bytes = 0;
    return bytes;
  }
}

export class FrameParser {
  #buffer = noBytes;
  /** The part of the buffer that is not parsed yet. */
  #start = 0;
  #end = 0;

  get isEmpty(): boolean {
    return this.#start === this.#end;
  }

  push(chunk: Buffer): void {
    if (this.#end + chunk.length > this.#buffer.length) {
      const rest = this.#buffer.subarray(this.#start, this.#end);
      this.#buffer = withCapacity(this.#buffer, rest, rest.length + chunk.length);
      [this.#start, this.#end] = [0, rest.length];
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  /** Valid until the next `push`. Undefined until a frame is complete. Throws if it is corrupt. */
  next(): Buffer | undefined {
    const start = this.#start + headerBytes;
    if (start > this.#end) return undefined;
    const length = this.#buffer.readUInt32LE(this.#start);
    if (length > copierLimits.frameBytesMax) throw new Error('a frame is too long');
    if (start + length > this.#end) return undefined;
    const body = this.#buffer.subarray(start, start + length);
    if (crc32(body) !== this.#buffer.readUInt32LE(this.#start + 4))
      throw new Error('a frame has a wrong checksum');
    this.#start = start + length;
    return body;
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
  fill: (add: FrameBuffer['add']) => Promise<T>,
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
    const result = await fill((...parts) => {
      buffer.add(...parts);
      if (buffer.isFull) flush();
    });
    flush();
    return result;
  } finally {
    fs.closeSync(file);
  }
}

/** Each body is valid until the next. Throws {@link Damage}. */
export function* readFrames(path: string): Generator<Buffer, void> {
  const parser = new FrameParser();
  let file: number | undefined;
  try {
    file = fs.openSync(path, 'r');
    const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, fs.fstatSync(file).size + headerBytes));
    for (;;) {
      const length = fs.readSync(file, chunk);
      if (length === 0) break;
      parser.push(chunk.subarray(0, length));
      for (let body = parser.next(); body !== undefined; body = parser.next()) yield body;
    }
    if (!parser.isEmpty) throw new Error('it ends within a frame');
  } catch (error) {
    if (isInconclusive(error)) throw error;
    throw new Damage(`${path} is damaged: ${messageOf(error)}`);
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

/** The body of the frame at `offset` of an open file. Throws {@link Damage}. */
export function readFrameAt(file: number, offset: number): Buffer {
  const read = (length: number): Buffer => {
    const bytes = Buffer.allocUnsafe(Math.min(length, copierLimits.frameBytesMax));
    return bytes.subarray(0, fs.readSync(file, bytes, 0, bytes.length, offset));
  };
  const start = read(512);
  const end = headerBytes + start.readUInt32LE(0);
  const body = (end <= start.length ? start : read(end)).subarray(headerBytes, end);
  if (crc32(body) !== start.readUInt32LE(4)) throw new Damage('an index has a wrong checksum');
  return body;
}

/** Also a directory. */
export async function syncFile(path: fs.PathLike): Promise<void> {
  const file = fs.openSync(path, 'r');
  try {
    await fsync(file);
    if (fs.fstatSync(file).isDirectory()) syncBranchesOf(path);
  } finally {
    fs.closeSync(file);
  }
}
