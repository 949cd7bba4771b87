// Lines of text from a socket.

import type { Socket } from 'node:net';

const newline = 10;

/** Destroys the socket with an error when a line gets longer than `bytesMax`. */
export function readLines(socket: Socket, bytesMax: number, onLine: (line: string) => void): void {
  let parts: Buffer[] = [];
  let length = 0;
  socket.on('data', (chunk: Buffer) => {
    let from = 0;
    for (let at = chunk.indexOf(newline); at !== -1 && !socket.destroyed; at = chunk.indexOf(newline, from)) {
      onLine(Buffer.concat([...parts, chunk.subarray(from, at)]).toString('utf8'));
      parts = [];
      length = 0;
      from = at + 1;
    }
    parts.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > bytesMax) socket.destroy(new Error(`a message is longer than ${bytesMax} bytes`));
  });
}
