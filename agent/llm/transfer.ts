// Writes one named file into the store, from any source, and tracks the progress.

import { mkdirSync, statSync } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import { isErrno, OrionError } from '../../src/lib/errors.ts';
import { PartialFile } from '../../src/platform/fs/partial-file.ts';
import type { FrameSocket } from '../../src/platform/tunnels/frame-socket.ts';
import { formatBytes } from '../../src/views/text.ts';
import { withinFreeSpace } from '../sources/disk-space.ts';
import type { FileStore } from './store.ts';

/** The rest of a file. */
export interface Content {
  readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** The size of the whole file, if the source knows it. */
  readonly totalBytes: number | undefined;
}

interface TransferOptions {
  readonly store: FileStore;
  readonly signal: AbortSignal;
  /** Throws DISK_FULL. */
  readonly makeSpace: (bytes: number) => Promise<void>;
}

interface Progress {
  readonly activity: string;
  readonly totalBytes: number | undefined;
  doneBytes: number;
}

export class Transfer {
  readonly sha256: string;
  readonly signal: AbortSignal;
  /** Undefined until a source has responded. */
  progress: Progress | undefined;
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
    const file = this.#openPart();
    const progress = { activity, totalBytes, doneBytes: file.bytes };
    const problem = new OrionError('DISK_FULL', `the disk of ${directory} is full: free some space`);
    await makeSpace(Math.max(0, (totalBytes ?? 0) - progress.doneBytes));
    try {
      await withinFreeSpace({ directory, signal: this.signal, problem }, (signal) =>
        file.append(this.#track(chunks, progress, signal)),
      );
      if (progress.doneBytes < (totalBytes ?? 0)) throw new Error('it ended early');
    } catch (error) {
      if (error !== problem && !isErrno(error, 'ENOSPC')) throw error;
      await this.#discard(file); // Services need the space more.
      throw problem;
    }
  }

  /** Returns the digest of what is stored. Keeps it as the file if that is the expected one, and discards it otherwise. */
  async finish(): Promise<string> {
    const { store, signal } = this.#options;
    const file = this.#openPart();
    const progress = { activity: 'verifying', totalBytes: file.bytes, doneBytes: 0 };
    this.progress = progress;
    const actual = await file.digest({ signal, onRead: (bytes) => (progress.doneBytes += bytes) });
    // A container may run as any user. On the node, the directory keeps others out.
    if (actual === this.sha256) await file.keepAs(store.pathOf(actual), 0o444);
    else await this.#discard(file);
    return actual;
  }

  /** Each step starts from the disk, since an operator may delete the file at any time. */
  #openPart(): PartialFile {
    return new PartialFile(this.#part, this.offset, { readsBack: true });
  }

  /** Publishes `progress` at the first read, when the file exists for other nodes to copy. */
  async *#track(
    chunks: Content['chunks'],
    progress: Progress,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    this.progress = progress;
    for await (const chunk of chunks) {
      signal.throwIfAborted();
      progress.doneBytes += chunk.length;
      if (progress.doneBytes > (progress.totalBytes ?? Infinity))
        throw new Error('it is larger than announced');
      yield chunk;
    }
  }

  #discard(file: PartialFile): Promise<void> {
    this.progress = undefined;
    return file.discard();
  }
}

export interface Upload {
  readonly bytes: number;
  readonly frames: Pick<FrameSocket, 'send'>;
  readonly input: Readable;
}

/** Runs the node's end of an upload (T6 of src/protocol/agent/tunnel.ts). */
export async function receiveUpload(transfer: Transfer, { bytes, frames, input }: Upload): Promise<void> {
  async function* chunks(): AsyncGenerator<Buffer, void, undefined> {
    await frames.send('output', String(transfer.offset));
    await frames.send('output');
    yield* addAbortSignal(transfer.signal, input);
  }
  await transfer.append('receiving the upload', { chunks: chunks(), totalBytes: bytes });
  if ((await transfer.finish()) !== transfer.sha256)
    throw new Error('the content does not match its digest; the file may have changed, so try again');
}
