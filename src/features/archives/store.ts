// The archives on the disk of a peer: `archives/HEX.tar` is complete, `archives/HEX.part` is partial. No other code accesses
// these files.
//
// S1. An archive is renamed to its final name only after all bytes are durable and match the digest.
// S2. Uploads share one limit and leave disk space for the log. An archive that does not fit is rejected as a whole.
// S3. A damaged or missing file counts as absent, so a peer that needs it copies it again.
// S4. Unreferenced archives are evicted, least recently used first, but never just after their use.

import { promises as fs } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { createSha256 } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { readDiskSpace } from '../../platform/fs/disk-space.ts';
import { PartialFile, skipBytes } from '../../platform/fs/partial-file.ts';
import type { ArchiveName, ArchiveStatus } from '../../protocol/api/archives.ts';
import { archiveLimits } from './limits.ts';
import { PacedWrites } from './paced-writes.ts';

export interface ArchiveStoreOptions {
  /** Contains only archives. */
  readonly directory: string;
  readonly clock: Clock;
  /** Whether the state refers to it. */
  readonly isNamed: (digest: string) => boolean;
  readonly report: Log;
  /** Limits all archives together. The default is `archiveLimits.archiveStoreBytesMax`. */
  readonly bytesMax?: number;
  /** Free space on that disk. Default: from the operating system. */
  readonly freeBytes?: () => Promise<number>;
}

interface Complete {
  readonly bytes: number;
  usedMs: number;
}

interface Partial {
  readonly file: PartialFile;
  /** The final size. */
  bytes: number;
  usedMs: number;
}

const prefix = 'sha256:';
const absent = { state: 'absent', received: 0 } as const;

export class ArchiveStore {
  readonly #options: ArchiveStoreOptions;
  readonly #writes: PacedWrites;
  readonly #complete = new Map<string, Complete>();
  readonly #partial = new Map<string, Partial>();
  /** For each archive in flight, the last operation and the number of waiting ones. */
  readonly #busy = new Map<string, { last: Promise<unknown>; waiting: number }>();

  private constructor(options: ArchiveStoreOptions) {
    this.#options = options;
    this.#writes = new PacedWrites(options.clock);
  }

  static async open(options: ArchiveStoreOptions): Promise<ArchiveStore> {
    const store = new ArchiveStore(options);
    await fs.mkdir(options.directory, { recursive: true, mode: 0o700 });
    const usedMs = options.clock.monotonicMs();
    for (const name of await fs.readdir(options.directory)) {
      const [, hex, kind] = /^([0-9a-f]{64})\.(tar|part)$/.exec(name) ?? [];
      if (hex === undefined) continue;
      const path = join(options.directory, name);
      const { size } = await fs.stat(path);
      if (kind === 'tar') store.#complete.set(prefix + hex, { bytes: size, usedMs });
      else store.#partial.set(prefix + hex, { file: new PartialFile(path, size), bytes: size, usedMs });
    }
    return store;
  }

  list(): readonly ArchiveStatus[] {
    const digests = [...this.#complete.keys(), ...this.#partial.keys()];
    return digests.toSorted().map((digest) => this.status(digest));
  }

  status(digest: string): ArchiveStatus {
    const complete = this.#complete.get(digest);
    if (complete !== undefined) return { digest, state: 'complete', received: complete.bytes };
    const partial = this.#partial.get(digest);
    if (partial === undefined) return { digest, ...absent };
    return { digest, state: 'partial', received: partial.file.bytes };
  }

  /** Protects the archive from eviction for a while (S4). */
  use(digest: string): void {
    const one = this.#complete.get(digest) ?? this.#partial.get(digest);
    if (one !== undefined) one.usedMs = this.#options.clock.monotonicMs();
  }

  /** As `Archives.append`. */
  append(archive: ArchiveName, offset: number, body: AsyncIterable<Uint8Array>): Promise<ArchiveStatus> {
    const { digest } = archive;
    return this.#inTurn(digest, async () => {
      this.use(digest);
      if (this.#complete.has(digest)) return this.status(digest);
      const partial = this.#partial.get(digest);
      const received = partial?.file.bytes ?? 0;
      if (offset > received) {
        const message = `This peer has ${received} bytes of the archive: resume from there, not from ${offset}.`;
        throw new OrionError('CONFLICT', message);
      }
      await this.#makeRoom(archive);
      const arriving = partial ?? {
        file: new PartialFile(this.#pathOf(digest, 'part'), 0),
        bytes: 0,
        usedMs: 0,
      };
      arriving.bytes = archive.bytes;
      this.#partial.set(digest, arriving);
      await this.#receive(archive, arriving, skipBytes(body, received - offset));
      if (arriving.file.bytes === archive.bytes) await this.#finish(digest, arriving.file);
      return this.status(digest);
    });
  }

  /** Reads from `offset`. The stream fails before its end if the file is damaged. Throws NOT_FOUND. */
  async read(digest: string, offset: number): Promise<AsyncIterable<Uint8Array>> {
    const archive = this.#complete.get(digest);
    const found = archive && (await fs.stat(this.#pathOf(digest)).catch(() => undefined));
    if (archive === undefined || found?.size !== archive.bytes) {
      if (archive !== undefined) await this.#onDamaged(digest, archive);
      throw new OrionError('NOT_FOUND', 'This peer does not have the archive; try another peer.');
    }
    this.use(digest);
    return this.#content(digest, archive, offset);
  }

  /** Verifies the whole file, with `pause` after each chunk. */
  async verify(digest: string, pause: (bytes: number) => Promise<void>): Promise<void> {
    try {
      for await (const piece of await this.read(digest, 0)) await pause(piece.length);
    } catch (error) {
      this.#options.report({ digest, error: messageOf(error) }, 'an archive could not be verified');
    }
  }

  /** Removes unreferenced archives that were unused for `unusedMs` (S4). */
  async removeUnused(unusedMs: number = archiveLimits.archiveUnusedMs): Promise<void> {
    for (;;) {
      const [digest] = this.#unused(unusedMs); // Recomputed, because others may be in use by now.
      if (digest === undefined) return;
      await this.#remove(digest);
    }
  }

  /** Removes the archive even if the state refers to it. Throws BUSY. */
  remove(digest: string): Promise<void> {
    return this.#inTurn(digest, () => this.#remove(digest));
  }

  #unused(unusedMs: number): readonly string[] {
    const { clock, isNamed } = this.#options;
    const untilMs = clock.monotonicMs() - unusedMs;
    return [...this.#complete, ...this.#partial]
      .filter(([digest, { usedMs }]) => usedMs <= untilMs && !this.#busy.has(digest) && !isNamed(digest))
      .toSorted(([, a], [, b]) => a.usedMs - b.usedMs)
      .map(([digest]) => digest);
  }

  /** Evicts unreferenced archives until this one fits (S2, S4). Throws TOO_LARGE or STORE_FULL. */
  async #makeRoom({ digest, bytes }: ArchiveName): Promise<void> {
    if (bytes > limits.layerBytesMax) {
      const message = `The archive has ${mib(bytes)}, and the limit is ${mib(limits.layerBytesMax)}: exclude files with .orionignore.`;
      throw new OrionError('TOO_LARGE', message);
    }
    for (;;) {
      const why = await this.#whyFull(digest, bytes);
      if (why === undefined) return;
      const [unused] = this.#unused(archiveLimits.archiveGraceMs);
      if (unused === undefined) throw new OrionError('STORE_FULL', why);
      await this.#remove(unused);
    }
  }

  async #whyFull(digest: string, bytes: number): Promise<string | undefined> {
    const { bytesMax = archiveLimits.archiveStoreBytesMax } = this.#options;
    const others = [...this.#partial].filter(([other]) => other !== digest).map(([, partial]) => partial);
    const missing = [{ file: this.#partial.get(digest)?.file, bytes }, ...others]
      .map((one) => Math.max(0, one.bytes - (one.file?.bytes ?? 0)))
      .reduce((sum, one) => sum + one, 0);
    const held = [...this.#complete.values(), ...others].reduce((sum, one) => sum + one.bytes, 0);
    if (held + bytes > bytesMax) {
      return `This peer stores at most ${mib(bytesMax)} of service files and images, and has ${mib(held)}: delete unused services or images.`;
    }
    const free = await this.#freeBytes();
    if (free - missing >= archiveLimits.archiveFreeBytesMin) return undefined;
    return `The disk of this peer has ${mib(free)} free, of which ${mib(archiveLimits.archiveFreeBytesMin)} are reserved for the cluster: free some space.`;
  }

  async #freeBytes(): Promise<number> {
    const { freeBytes, directory } = this.#options;
    if (freeBytes !== undefined) return freeBytes();
    return (await readDiskSpace(directory)).freeBytes;
  }

  async #receive(
    { digest, bytes }: ArchiveName,
    arriving: Partial,
    body: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { file } = arriving;
    try {
      if (bytes === 0) await file.append([]); // An empty archive needs a file too.
      for await (const piece of ahead(joined(body, () => this.#writes.bytes))) {
        if (file.bytes + piece.length > bytes) {
          await this.#remove(digest);
          throw new OrionError(
            'MALFORMED',
            `The archive is larger than its declared ${bytes} bytes: pack it again.`,
          );
        }
        const why = await this.#whyFull(digest, bytes); // Other programs write to the disk too.
        if (why !== undefined) {
          await this.#remove(digest);
          throw new OrionError('STORE_FULL', why);
        }
        await this.#writes.run(() => file.append([piece], { flush: true }));
        arriving.usedMs = this.#options.clock.monotonicMs();
      }
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOSPC' && code !== 'EDQUOT') throw error;
      await this.#remove(digest);
      throw new OrionError('STORE_FULL', 'The disk of this peer is full: free some space.', { cause: error });
    }
  }

  /** Gives the archive its final name if its bytes match the digest (S1). */
  async #finish(digest: string, file: PartialFile): Promise<void> {
    const found = prefix + (await file.digest());
    if (found !== digest) {
      await this.#remove(digest);
      throw new OrionError(
        'INVALID',
        `The archive has the digest ${found}, and not ${digest}: pack it again.`,
      );
    }
    try {
      await file.keepAs(this.#pathOf(digest));
    } catch (error) {
      await this.#remove(digest); // The file may have either name, so the next upload starts over.
      throw error;
    }
    this.#partial.delete(digest);
    this.#complete.set(digest, { bytes: file.bytes, usedMs: this.#options.clock.monotonicMs() });
  }

  async *#content(
    digest: string,
    archive: Complete,
    offset: number,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    if (offset > 0) {
      yield* piecesOf(this.#pathOf(digest), offset);
      return;
    }
    const hash = createSha256();
    let held: Uint8Array | undefined; // The last chunk is sent only after the digest is verified.
    for await (const piece of piecesOf(this.#pathOf(digest), 0)) {
      if (held !== undefined) yield held;
      hash.update(piece);
      held = piece;
    }
    if (prefix + hash.digest().toString('hex') !== digest) {
      await this.#onDamaged(digest, archive);
      throw new Error('its file is damaged');
    }
    if (held !== undefined) yield held;
  }

  /** Makes the archive absent (S3). `archive` is the one that was read; a new copy may have replaced it. */
  async #onDamaged(digest: string, archive: Complete): Promise<void> {
    if (this.#complete.get(digest) !== archive) return;
    this.#options.report(
      { digest },
      'the file of an archive was damaged, and is copied again from another peer',
    );
    await this.#remove(digest);
  }

  async #remove(digest: string): Promise<void> {
    this.#complete.delete(digest);
    this.#partial.delete(digest);
    // A large file takes a while: a new copy may begin meanwhile.
    for (const kind of ['part', 'tar'] as const) await fs.rm(this.#pathOf(digest, kind), { force: true });
  }

  #pathOf(digest: string, kind: 'tar' | 'part' = 'tar'): string {
    return join(this.#options.directory, `${digest.slice(prefix.length)}.${kind}`);
  }

  /** One at a time for each archive. Throws BUSY. */
  async #inTurn<T>(digest: string, work: () => Promise<T>): Promise<T> {
    const turns = this.#busy.get(digest) ?? { last: Promise.resolve(), waiting: 0 };
    const isNew = turns.waiting === 0;
    if (
      isNew
        ? this.#busy.size >= archiveLimits.archiveUploadsMax
        : turns.waiting >= archiveLimits.archiveUploadsMax
    ) {
      throw new OrionError('BUSY', 'this peer is receiving too many archives; retry later');
    }
    this.#busy.set(digest, turns);
    turns.waiting += 1;
    const done = turns.last.then(work);
    turns.last = done.catch(() => undefined);
    try {
      return await done;
    } finally {
      turns.waiting -= 1;
      if (turns.waiting === 0) this.#busy.delete(digest);
    }
  }
}

const mib = (bytes: number): string => `${Math.ceil(bytes / 1_048_576)} MiB`;

async function* piecesOf(path: string, offset: number): AsyncGenerator<Uint8Array, void, undefined> {
  const file = await fs.open(path);
  try {
    yield* file.createReadStream({
      start: offset,
      highWaterMark: archiveLimits.archiveReadBytes,
      autoClose: false,
    });
  } finally {
    await file.close();
  }
}

/** Reads one chunk ahead. */
async function* ahead(source: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  let next = source.next();
  try {
    for (;;) {
      const { done, value } = await next;
      if (done === true) return;
      next = source.next();
      next.catch(() => undefined); // Thrown when it is awaited.
      yield value;
    }
  } finally {
    void source.return(undefined);
  }
}

/** `body` in pieces of about `bytes()`. */
async function* joined(
  body: AsyncIterable<Uint8Array>,
  bytes: () => number,
): AsyncGenerator<Uint8Array, void, undefined> {
  let pieces: Uint8Array[] = [];
  let size = 0;
  for await (const piece of body) {
    pieces.push(piece);
    size += piece.length;
    if (size < bytes()) continue;
    yield Buffer.concat(pieces);
    pieces = [];
    size = 0;
  }
  if (size > 0) yield Buffer.concat(pieces);
}
