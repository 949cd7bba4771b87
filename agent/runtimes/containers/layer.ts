// Unpacks the layer of an adopted container (src/model/services/layer.ts) into one that has not started.

import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { messageOf } from '../../../src/lib/errors.ts';
import { parseJson } from '../../../src/lib/json.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { layerSchema } from '../../../src/model/services/layer.ts';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import { ByteReader } from '../../../src/platform/tar/byte-reader.ts';
import { nextEntry } from '../../../src/platform/tar/next-entry.ts';
import { blockBytes, encodeHeader, paddedBytes } from '../../../src/platform/tar/tar-header.ts';
import type { Mounted } from './body-part.ts';
import type { ImageFacts } from './image-defaults.ts';

const unpackedBytesMax = 32 * MiB;

/** The engine would write into the mounts, and replace live data with that of the adoption. */
async function withoutMounted(tar: Buffer, mounted: readonly string[]): Promise<Buffer> {
  const reader = new ByteReader(Readable.from([tar]), unpackedBytesMax);
  const blocks: Buffer[] = [];
  for (let entry = await nextEntry(reader); entry !== undefined; entry = await nextEntry(reader)) {
    const content = await reader.take(paddedBytes(entry.bytes));
    const path = entry.path.replace(/\/$/, '');
    if (!isWithin(`/${path}`, mounted)) blocks.push(encodeHeader({ ...entry, path }, entry.stamp), content);
  }
  return Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)]);
}

/** `parts`: its files on this node. */
export async function unpackLayer(
  engine: Engine,
  container: string,
  parts: readonly Mounted[],
  image: ImageFacts,
): Promise<void> {
  if (parts.length === 0) return;
  const text = parts
    .toSorted((a, b) => (a.target < b.target ? -1 : 1))
    .map(({ source }) => readFileSync(source, 'utf8'))
    .join('');
  try {
    const { Mounts } = await engine.ask<{
      readonly Mounts: readonly { readonly Destination: string }[] | null;
    }>({ path: `/containers/${container}/json` });
    const mounted = (Mounts ?? []).map(({ Destination }) => Destination);
    for (const { tar, imageCreatedMs } of layerSchema.parse(parseJson(text))) {
      if (imageCreatedMs !== undefined && imageCreatedMs !== Date.parse(image.Created ?? '')) continue;
      const content = gunzipSync(Buffer.from(tar, 'base64'), { maxOutputLength: unpackedBytesMax });
      await engine.perform({
        method: 'PUT',
        path: `/containers/${container}/archive?path=/&copyUIDGID=false`, // Podman would change the owners.
        data: Readable.from([await withoutMounted(content, mounted)], { objectMode: false }),
        headers: { 'content-type': 'application/x-tar' },
      });
    }
  } catch (error) {
    throw new Error(`the files of its layer cannot be unpacked: ${messageOf(error)}`, { cause: error });
  }
}
