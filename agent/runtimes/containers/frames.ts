// What a program writes, as engines send it: frames with a header of 8 bytes, which names the stream and the length of the rest.

const headerBytes = 8;

export interface Frame {
  readonly isError: boolean;
  readonly data: Buffer;
}

/** Takes the pieces of a connection, and answers the frames that are whole. */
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
