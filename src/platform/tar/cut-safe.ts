// Passes a tar stream on so that it never looks whole before it is. tar accepts an archive that ends between two entries, but not one
// that ends within an entry. So each part ends at least one block before the end of an entry's content.

import { ByteReader } from './byte-reader.ts';
import { blockBytes, decodeBlock, decodePax, paddedBytes } from './tar-header.ts';

/** PIPE_BUF. A pipe takes a write of this size whole or not at all, so a signal cannot cut it between two entries. */
const atomicBytes = 4_096;

const lengthOf = (parts: readonly Buffer[]): number => parts.reduce((sum, { length }) => sum + length, 0);

/**
 * `tar` is in the POSIX format of GNU tar, in which even an empty entry has the content of a pax header. The last part waits for
 * the end of `tar`. Throws its error, or MALFORMED.
 */
export async function* cutSafe(tar: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  const reader = new ByteReader(tar, Number.POSITIVE_INFINITY);
  let held: Buffer[] = [];
  let paxBytes: string | undefined;
  for (;;) {
    const block = await reader.take(blockBytes);
    held.push(block);
    const header = decodeBlock(block);
    if (header === undefined) break;
    const bytes = Number(paxBytes ?? header.bytes);
    paxBytes = undefined;
    if (bytes === 0) continue;
    let left = paddedBytes(bytes);
    if (header.type === 'x') {
      const records = await reader.take(left);
      paxBytes = decodePax(records.subarray(0, bytes)).get('size');
      // The headers of an entry go out together, unless a run of empty entries has made them too long.
      if (lengthOf(held) + left + 2 * blockBytes > atomicBytes) yield Buffer.concat(held.splice(0));
      held.push(records);
      continue;
    }
    yield Buffer.concat(held);
    while (left > blockBytes) {
      const part = await reader.next(left - blockBytes);
      left -= part.length;
      yield part;
    }
    held = [await reader.take(left)];
  }
  await reader.drain();
  yield Buffer.concat([...held, Buffer.alloc(blockBytes)]);
}
