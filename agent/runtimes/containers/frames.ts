// Parses the engine's multiplexed output. Each frame has an 8-byte header with the stream and the payload length.

const headerBytes = 8;

export interface Frame {
  readonly isError: boolean;
  readonly data: Buffer;
}

/** Buffers chunks of a connection, and returns the complete frames. */
export class Frames {
  #rest: Buffer = Buffer.alloc(0);

  push(piece: Buffer): readonly Frame[] {
    const bytes = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    const frames: Frame[] = [];
    let at = 0;
    while (bytes.length - at >= headerBytes) {
      const end = at + headerBytes + bytes.readUInt32BE(at + 4);
      if (end > bytes.length) break;
      frames.push({ isError: bytes[at] === 2, data: bytes.subarray(at + headerBytes, end) });
      at = end;
    }
    this.#rest = bytes.subarray(at);
    return frames;
  }
}
