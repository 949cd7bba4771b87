// The named files that manifests take `from` this machine: computes their digests, and uploads those that no node has.

import { createHash } from 'node:crypto';
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import type { Writable } from 'node:stream';
import type { OrionClient } from '../../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import type { FileUpload } from '../../protocol/agent/named-files.ts';
import { formatBytes } from '../../views/text.ts';
import { LiveLines, progressSteps } from '../output/live-lines.ts';
import { checkoutRoot } from './checkout.ts';
import { unreadable } from './input-text.ts';

const readBytes = 1024 * 1024;

export class LocalFiles {
  /** By path. */
  readonly #files = new Map<string, FileUpload>();

  /** Returns the digest. Throws `USAGE`. */
  add(path: string): string {
    if (checkoutRoot() !== undefined)
      throw new OrionError('USAGE', 'a commit cannot upload a named file: write url and sha256');
    try {
      const file = this.#files.get(path) ?? measure(path);
      this.#files.set(path, file);
      return file.sha256;
    } catch (error) {
      throw unreadable(path, messageOf(error), error);
    }
  }

  async upload(client: OrionClient, stderr: Writable): Promise<void> {
    const lines = new LiveLines(stderr);
    const steps = progressSteps(stderr) ?? 100;
    for (const [path, file] of this.#files) {
      const read = async function* (start: number): AsyncGenerator<Buffer, void, undefined> {
        const stream = createReadStream(path, { start, highWaterMark: readBytes });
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
        const reason = error.code === 'NOT_FOUND' ? 'the peers are too old; upgrade them' : error.message;
        throw new OrionError(error.code, `cannot upload ${path}: ${reason}`, { cause: error });
      } finally {
        lines.show([]);
      }
    }
  }
}

function measure(path: string): FileUpload {
  if (!statSync(path).isFile()) throw new Error('it is not a regular file');
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(readBytes);
  const file = openSync(path, 'r');
  try {
    for (let bytes = 0; ;) {
      const read = readSync(file, buffer);
      if (read === 0) return { sha256: hash.digest('hex'), bytes };
      hash.update(buffer.subarray(0, read));
      bytes += read;
    }
  } finally {
    closeSync(file);
  }
}
