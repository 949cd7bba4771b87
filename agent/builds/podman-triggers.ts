// Reads the ONBUILD triggers of an image from Podman, which shows them only in an export.

import type { Readable } from 'node:stream';
import { imageConfigBytesMax } from '../../src/model/services/stored-image.ts';
import { invalid } from '../../src/platform/engine/dockerfile.ts';
import { type Engine, isStatus } from '../../src/platform/engine/engine.ts';
import { ByteReader } from '../../src/platform/tar/byte-reader.ts';
import { nextEntry } from '../../src/platform/tar/next-entry.ts';
import { paddedBytes } from '../../src/platform/tar/tar-header.ts';
import { buildLimits } from './limits.ts';

export async function podmanTriggersOf(
  engine: Engine,
  id: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const exportAs = (format: string): Promise<Readable> =>
    engine.open({
      path: `/v4.0.0/libpod/images/${id}/get?format=${format}`,
      timeoutMs: buildLimits.buildMs,
      signal,
    });
  // Docker's format cannot describe zstd layers.
  const tar = await exportAs('docker-archive').catch((error: unknown) => {
    if (!isStatus(error, 400, 500)) throw error;
    return exportAs('oci-archive');
  });
  return triggersIn(await configIn(tar, id).finally(() => tar.destroy()));
}

/** Both formats name it by its digest, which is the id of the image. So one that the export has converted is not found. */
async function configIn(tar: Readable, id: string): Promise<string> {
  const digest = id.replace('sha256:', '');
  const reader = new ByteReader(tar, Infinity);
  for (let entry = await nextEntry(reader); entry !== undefined; entry = await nextEntry(reader)) {
    if (
      [`${digest}.json`, `blobs/sha256/${digest}`].includes(entry.path) &&
      entry.bytes <= imageConfigBytesMax
    )
      return (await reader.take(entry.bytes)).toString();
    for (let left = paddedBytes(entry.bytes); left > 0; left -= imageConfigBytesMax)
      await reader.take(Math.min(left, imageConfigBytesMax));
  }
  throw invalid(id, 'the export of this base image has no usable configuration');
}

/** Why not `JSON.parse` of the whole: the engine also reads repeated keys, and ignores their case. */
function triggersIn(config: string): readonly string[] {
  const string = String.raw`"(?:[^"\\]|\\[^])*"`;
  const entries = config.matchAll(
    new RegExp(String.raw`(${string})(?:\s*:\s*(\[(?:${string}|null|[\s,])*\]))?`, 'g'),
  );
  return [...entries].flatMap(([, key = '', list = '[]']) =>
    /^onbuild$/i.test(JSON.parse(key) as string) ? (JSON.parse(list) as string[]) : [],
  );
}
