// DNS messages over TCP: each has its length before it, in two bytes (RFC 1035, 4.2.2).

/** Of one message. */
export const frameBytesMax = 0xff_ff;

export function framed(message: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
}

/** Bytes into messages. Keeps one unfinished message, of 64 KiB at most. */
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
