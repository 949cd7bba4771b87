// Writes one named file into the store, from any source, and tracks the progress.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, createWriteStream, mkdirSync, statSync } from 'node:fs';
import { chmod, open, rename } from 'node:fs/promises';
import { finished } from 'node:stream/promises';
import { OrionError } from '../../src/lib/errors.ts';
import { formatBytes } from '../../src/views/text.ts';
import { isErrno } from '../files.ts';
import { withinFreeSpace } from '../sources/disk-space.ts';
import { fileLimits } from './limits.ts';
import type { FileStore } from './store.ts';

/** The rest of a file. */
export interface Content {
  readonly chunks: AsyncIterable<Buffer> | Iterable<Buffer>;
  /** Of the whole file, if the source knows it. */
  readonly totalBytes: number | undefined;
}

interface TransferOptions {
  readonly store: FileStore;
  readonly signal: AbortSignal;
  /** Throws DISK_FULL. */
  readonly makeSpace: (bytes: number) => Promise<void>;
}

export class Transfer {
  readonly sha256: string;
  readonly signal: AbortSignal;
  /** Undefined until a source has responded. */
  progress:
    | { readonly activity: string; readonly totalBytes: number | undefined; doneBytes: number }
    | undefined;
  readonly #options: TransferOptions;
  readonly #part: string;

  constructor(sha256: string, options: TransferOptions) {
    this.sha256 = sha256;
    this.signal = options.signal;
    this.#options = options;
    this.#part = options.store.partOf(sha256);
    mkdirSync(options.store.directory, { recursive: true, mode: 0o700 });
  }

  /** The bytes that are stored. */
  get offset(): number {
    return statSync(this.#part, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Such as `copying from pi-2, 40 % of 4.7Gi`. */
  get text(): string {
    if (this.progress === undefined) return 'connecting';
    const { activity, doneBytes, totalBytes = 0 } = this.progress;
    if (totalBytes === 0) return `${activity}, ${formatBytes(doneBytes)}`;
    return `${activity}, ${Math.floor((doneBytes / totalBytes) * 100)} % of ${formatBytes(totalBytes)}`;
  }

  /** Throws DISK_FULL, or the error of the source. The received bytes are kept. */
  async append(activity: string, { chunks, totalBytes }: Content): Promise<void> {
    const { store, makeSpace } = this.#options;
    const { directory } = store;
    const progress = { activity, totalBytes, doneBytes: this.offset };
    const problem = new OrionError('DISK_FULL', `the disk of ${directory} is full: free some space`);
    await makeSpace(Math.max(0, (totalBytes ?? 0) - progress.doneBytes));
    try {
      await withinFreeSpace({ directory, signal: this.signal, problem }, async (signal) => {
        // A stream joins the small chunks of TLS into large writes.
        const file = createWriteStream(this.#part, {
          flags: 'a',
          mode: 0o600,
          highWaterMark: fileLimits.bufferBytes,
        });
        await once(
          file.on('error', () => {}),
          'open',
        );
        this.progress = progress;
        try {
          for await (const chunk of chunks) {
            signal.throwIfAborted();
            if (file.errored !== null) break;
            progress.doneBytes += chunk.length;
            if (progress.doneBytes > (totalBytes ?? Infinity)) throw new Error('it is larger than announced');
            if (!file.write(chunk)) await once(file, 'drain');
          }
        } finally {
          await finished(file.end());
        }
      });
      if (progress.doneBytes < (totalBytes ?? 0)) throw new Error('it ended early');
    } catch (error) {
      if (error !== problem && !isErrno(error, 'ENOSPC')) throw error;
      await this.#discard(); // Services need the space more.
      throw problem;
    }
  }

  /** Returns the digest of what is stored. Keeps it as the file if that is the expected one, and discards it otherwise. */
  async finish(): Promise<string> {
    const { store, signal } = this.#options;
    const progress = { activity: 'verifying', totalBytes: this.offset, doneBytes: 0 };
    this.progress = progress;
    const hash = createHash('sha256');
    const chunks: AsyncIterable<Buffer> = createReadStream(this.#part, {
      highWaterMark: fileLimits.bufferBytes,
      signal,
    });
    for await (const chunk of chunks) {
      hash.update(chunk);
      progress.doneBytes += chunk.length;
    }
    const actual = hash.digest('hex');
    if (actual === this.sha256) {
      await sync(this.#part);
      await chmod(this.#part, 0o644); // A container may run as any user. On the node, the directory keeps others out.
      await rename(this.#part, store.pathOf(actual));
      await chmod(store.pathOf(actual), 0o444); // Not earlier: after a crash, the part must be writable.
      await sync(store.directory);
    } else await this.#discard();
    return actual;
  }

  #discard(): Promise<void> {
    this.progress = undefined;
    return this.#options.store.remove({ sha256: this.sha256, isPartial: true });
  }
}

async function sync(path: string): Promise<void> {
  const handle = await open(path);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
