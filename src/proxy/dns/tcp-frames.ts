// DNS messages over TCP, each with a two-byte length prefix (RFC 1035, 4.2.2).

export const frameBytesMax = 0xff_ff;

export function framed(message: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
}

/** Splits bytes into messages. Buffers one incomplete message of at most 64 KiB. */
export class Frames {
  #rest: Buffer = Buffer.alloc(0);

  /** The messages that are complete now. */
  add(bytes: Buffer): readonly Buffer[] {
    const messages: Buffer[] = [];
    let rest = Buffer.concat([this.#rest, bytes]);
    while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE(0)) {
      const end = 2 + rest.readUInt16BE(0);
      messages.push(rest.subarray(2, end));
      rest = rest.subarray(end);
    }
    this.#rest = rest;
    return messages;
  }
}
