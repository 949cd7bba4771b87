// Unpacks the layer of an adopted container (src/model/services/layer.ts) into one that has not started.

import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { messageOf } from '../../../src/lib/errors.ts';
import { parseJson } from '../../../src/lib/json.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { layerSchema } from '../../../src/model/services/layer.ts';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import type { Mounted } from './body-part.ts';
import type { ImageFacts } from './image-defaults.ts';

const unpackedBytesMax = 32 * MiB;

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
    for (const { tar, imageCreatedMs } of layerSchema.parse(parseJson(text))) {
      if (imageCreatedMs !== undefined && imageCreatedMs !== Date.parse(image.Created ?? '')) continue;
      const content = gunzipSync(Buffer.from(tar, 'base64'), { maxOutputLength: unpackedBytesMax });
      await engine.perform({
        method: 'PUT',
        path: `/containers/${container}/archive?path=/&copyUIDGID=false`, // Podman would change the owners.
        data: Readable.from([content], { objectMode: false }),
        headers: { 'content-type': 'application/x-tar' },
      });
    }
  } catch (error) {
    throw new Error(`the files of its layer cannot be unpacked: ${messageOf(error)}`, { cause: error });
  }
}
