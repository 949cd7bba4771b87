// Compressed tar files. Engines accept them, but the filter (entry-filter.ts) must see the entries.

import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { ByteReader } from './byte-reader.ts';

/** How each format begins, in hex. The name of a first entry may begin with `BZh`, so that of bzip2 includes its first block. */
const magics = { gzip: /^1f8b08/, bzip2: /^425a683.314159265359/, xz: /^fd377a585a00/, zstd: /^28b52ffd/ };
const magicBytes = 10;

/** `source`, gunzipped if necessary. `bytesMax` limits the input; the caller limits the output. Throws `INVALID`, `MALFORMED` and `TOO_LARGE`. */
export async function* decompressed(
  source: AsyncIterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const reader = new ByteReader(source, bytesMax);
  try {
    const head = await reader.take(magicBytes);
    const [format] = Object.entries(magics).find(([, magic]) => magic.test(head.toString('hex'))) ?? [];
    if (format !== undefined && format !== 'gzip')
      throw new OrionError(
        'INVALID',
        `This archive is compressed with ${format}: pipe it through \`${format} -d\`, or use gzip.`,
      );
    async function* whole(): AsyncGenerator<Uint8Array, void, undefined> {
      yield head;
      yield* reader.rest();
    }
    yield* format === undefined ? whole() : gunzipped(whole());
  } finally {
    await reader.close();
  }
}

async function* gunzipped(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    // The last stream throws the errors of both.
    yield* pipeline(Readable.from(source, { objectMode: false }), createGunzip(), () => {});
  } catch (error) {
    if (!String((error as NodeJS.ErrnoException).code).startsWith('Z_')) throw error;
    throw new OrionError('MALFORMED', `This gzip file is damaged: ${messageOf(error)}.`);
  }
}
