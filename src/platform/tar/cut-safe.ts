// Passes a tar stream on so that it never looks whole before it is. tar accepts an archive that ends between two entries, but not one
// that ends within an entry. So each part ends at least one block before the end of an entry's content.

import { ByteReader } from './byte-reader.ts';
import { blockBytes, decodeBlock, decodePax, paddedBytes } from './tar-header.ts';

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
    yield Buffer.concat(held);
    let left = paddedBytes(bytes);
    while (header.type !== 'x' && left > blockBytes) {
      const part = await reader.next(left - blockBytes);
      left -= part.length;
      yield part;
    }
    const rest = await reader.take(left);
    if (header.type === 'x') paxBytes = decodePax(rest.subarray(0, bytes)).get('size');
    held = [rest];
  }
  await reader.drain();
  yield Buffer.concat([...held, Buffer.alloc(blockBytes)]);
}
