// HTTP/2 by hand, for headers that Node itself does not send.

type Fields = readonly (readonly [name: string, value: string])[];

const headersType = 1;
const settingsType = 4;
const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.from([0, payload.length >> 8, payload.length & 255, type, flags, 0, 0, 0, stream]);
  return Buffer.concat([head, payload]);
}

/** Settings, and all of stream 1: its headers. Names and values have less than 127 characters. */
function message(headers: Fields): Buffer {
  const fields = headers.map(([name, value]) =>
    Buffer.concat([
      Buffer.from([0, name.length]),
      Buffer.from(name),
      Buffer.from([value.length]),
      Buffer.from(value),
    ]),
  );
  return Buffer.concat([
    frame(settingsType, 0, 0, Buffer.alloc(0)),
    frame(headersType, 5, 1, Buffer.concat(fields)),
  ]);
}

export const requestFrames = (headers: Fields): Buffer =>
  Buffer.concat([Buffer.from(preface), message(headers)]);

export const answerFrames = message;

/** Whether `bytes`, which a client has sent since it connected, hold a request. */
export function hasRequest(bytes: Buffer): boolean {
  for (let at = preface.length; at + 9 <= bytes.length; at += 9 + bytes.readUIntBE(at, 3))
    if (bytes[at + 3] === headersType) return true;
  return false;
}
