// Splits the first line off a stream. Helper programs send a header that way, and then data of any kind.

import type { Readable } from 'node:stream';

/** Reads up to the first line break or the end of `stream`, and leaves the rest in it. */
export async function readLine(stream: Readable): Promise<string> {
  const parts: Buffer[] = [];
  for await (const chunk of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    const end = chunk.indexOf('\n');
    parts.push(end < 0 ? chunk : chunk.subarray(0, end));
    if (end < 0) continue;
    stream.unshift(chunk.subarray(end + 1));
    break;
  }
  return Buffer.concat(parts).toString();
}
