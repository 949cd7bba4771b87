// The framing of values in the byte stream between two peers: `u32 length`, `u32 complement of length`, `u32
// crc32 of payload`, `payload`, big-endian. The payload is one msgpack value, or raw bytes that start with a
// mark (compact.ts).
// F1. A frame above `limits.frameBytesMax` is rejected by its header: nothing is allocated for it.
// F2. Every flipped bit is detected. The complement ensures that one in a length does not make the reader
//     wait for bytes that never come.
// F3. A decoder holds less than one frame and one chunk.

import { Packr } from 'msgpackr';
import { crc32 } from 'node:zlib';
import { assert, present } from '../../lib/assert.ts';
import { messageOf } from '../../lib/errors.ts';
import { pack } from '../../lib/packing.ts';
import { transportLimits } from './limits.ts';

export const headerBytes = 12;

const packr = new Packr({ useRecords: false });

/** The bytes of one frame. The value must fit `transportLimits.frameBytesMax`. */
export function encodeFrame(value: unknown): Uint8Array {
  return sealFrame(pack(packr, value, headerBytes));
}

/** No msgpack value begins with it. */
const rawMark = 0xc1;

/** A frame with a raw payload. The caller fills the bytes after the mark, and seals it. */
export function rawFrame(payloadBytes: number): Buffer {
  const frame = Buffer.allocUnsafeSlow(headerBytes + payloadBytes);
  frame[headerBytes] = rawMark;
  return frame;
}

/** Writes the header. */
export function sealFrame(frame: Buffer): Buffer {
  const length = frame.length - headerBytes;
  assert(length <= transportLimits.frameBytesMax, 'whatever is sent to a peer fits a frame');
  frame.writeUInt32BE(length, 0);
  frame.writeUInt32BE(~length >>> 0, 4);
  frame.writeUInt32BE(crc32(frame.subarray(headerBytes)), 8);
  return frame;
}

export type Decoded =
  | { readonly kind: 'frame'; readonly value: unknown }
  /** The next frame has not arrived in full. */
  | { readonly kind: 'incomplete' }
  /** The stream cannot be resynchronised: the connection must be closed. */
  | { readonly kind: 'corrupt'; readonly reason: string };

const incomplete: Decoded = { kind: 'incomplete' };

interface Header {
  readonly length: number;
  readonly checksum: number;
}

/** Turns chunks of a stream into values. Bytes of a value may share memory with the chunk that brought them. */
export class FrameDecoder {
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** The header of the frame whose payload is incomplete. */
  #header: Header | undefined;

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  /** The next value. Must not be called again after `corrupt`. */
  next(): Decoded {
    if (this.#header === undefined) {
      if (this.#bytes < headerBytes) return incomplete;
      const header = this.#take(headerBytes);
      const length = header.readUInt32BE(0);
      if (length !== ~header.readUInt32BE(4) >>> 0) return { kind: 'corrupt', reason: 'no frame header' };
      if (length > transportLimits.frameBytesMax)
        return { kind: 'corrupt', reason: 'a frame above the limit' };
      this.#header = { length, checksum: header.readUInt32BE(8) };
    }
    const { length, checksum } = this.#header;
    if (this.#bytes < length) return incomplete;
    this.#header = undefined;
    const payload = this.#take(length);
    if (crc32(payload) !== checksum) return { kind: 'corrupt', reason: 'a frame with a wrong checksum' };
    return decodePayload(payload);
  }

  /** The next `length` bytes; copied only when they came in several chunks, and then alone (F3). */
  #take(length: number): Buffer {
    this.#bytes -= length;
    const first = this.#chunks[0] ?? Buffer.alloc(0);
    if (first.length > length) {
      this.#chunks[0] = first.subarray(length);
      return first.subarray(0, length);
    }
    if (first.length === length) return this.#chunks.shift() ?? first;
    const whole = Buffer.allocUnsafeSlow(length);
    let at = 0;
    let chunks = 0;
    for (; at < length; chunks += 1) {
      const chunk = present(this.#chunks[chunks], 'as many bytes as are taken have come');
      const taken = chunk.copy(whole, at);
      at += taken;
      if (taken === chunk.length) continue;
      this.#chunks[chunks] = chunk.subarray(taken);
      break;
    }
    this.#chunks.splice(0, chunks);
    return whole;
  }
}

function decodePayload(payload: Buffer): Decoded {
  if (payload[0] === rawMark) return { kind: 'frame', value: payload };
  const { buffer, byteOffset, length } = payload;
  try {
    // Not a Buffer, so that bytes inside the value are plain Uint8Arrays, as they were on the other side.
    return { kind: 'frame', value: packr.unpack(new Uint8Array(buffer, byteOffset, length)) };
  } catch (error) {
    return { kind: 'corrupt', reason: `a frame that is not msgpack: ${messageOf(error)}` };
  }
}
