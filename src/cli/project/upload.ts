// Uploads the archives and named files of manifests that the cluster lacks, and shows the progress.

import { createReadStream } from 'node:fs';
import { basename } from 'node:path';
import type { Writable } from 'node:stream';
import type { OrionClient } from '../../client/index.ts';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { MiB } from '../../lib/limits.ts';
import type { ManifestFiles } from '../../project/manifest-file.ts';
import type { UploadedArchive } from '../../project/mounted-archives.ts';
import type { FileUpload } from '../../protocol/agent/named-files.ts';
import { formatBytes } from '../../views/text.ts';
import { isTerminal } from '../is-terminal.ts';
import { LiveLines, progressSteps } from '../output/live-lines.ts';

/** Resolves once the cluster has them all. */
export async function uploadFiles(
  client: OrionClient,
  files: ManifestFiles,
  stderr: Writable,
): Promise<void> {
  for (const archive of files.archives) await uploadArchive(client, archive, stderr);
  for (const [path, file] of files.namedFiles) await uploadNamedFile(client, { path, file }, stderr);
}

export async function uploadArchive(
  client: OrionClient,
  { source, read }: UploadedArchive,
  stderr: Writable,
): Promise<void> {
  const { digest, bytes } = source;
  const lines = isTerminal(stderr) ? new LiveLines(stderr) : undefined;
  const onProgress = (received: number): void => {
    const percent = Math.floor((received / bytes) * 100);
    const text = `uploading files: ${percent} % of ${(bytes / 1_000_000).toFixed(1)} MB`;
    if (received < bytes) lines?.show([{ key: digest, text }]);
  };
  // A file that changed ends the upload at once: another peer would not get it either.
  const changed = new AbortController();
  const reading = async function* (offset: number): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* read(offset);
    } catch (error) {
      changed.abort(error);
      throw error;
    }
  };
  await client.uploadArchive({ digest, bytes, read: reading, onProgress, signal: changed.signal });
  lines?.show([]);
}

async function uploadNamedFile(
  client: OrionClient,
  { path, file }: { readonly path: string; readonly file: FileUpload },
  stderr: Writable,
): Promise<void> {
  const lines = new LiveLines(stderr);
  const steps = progressSteps(stderr) ?? 100;
  const read = async function* (start: number): AsyncGenerator<Buffer, void, undefined> {
    const stream = createReadStream(path, { start, highWaterMark: MiB });
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      const percent = Math.floor(((start + stream.bytesRead) / file.bytes) * steps) * (100 / steps);
      lines.show([
        { key: path, text: `uploading ${basename(path)}: ${percent} % of ${formatBytes(file.bytes)}` },
      ]);
      yield chunk;
    }
  };
  try {
    await client.uploadFile({ ...file, read });
  } catch (error) {
    if (!isOrionError(error)) throw error;
    throw new OrionError(error.code, `cannot upload ${path}: ${error.message}`, { cause: error });
  } finally {
    lines.show([]);
  }
}
