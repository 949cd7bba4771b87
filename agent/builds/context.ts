// The build context: a source archive, validated and written again for the engine. The agent unpacks nothing.
//
// C1. The engine unpacks it as root. So it gets only what passes the filter (entry-filter.ts), with headers written here.
// C2. Files have the time of the build. With the fixed time of archives, compilers and HTTP caches would miss changes.

import { createReadStream } from 'node:fs';
import { posix } from 'node:path';
import { text } from 'node:stream/consumers';
import { invalid } from '../../src/platform/engine/dockerfile.ts';
import { contextFilter, dockerIgnoreFiles } from '../../src/platform/tar/docker-ignore.ts';
import { EntryFilter } from '../../src/platform/tar/entry-filter.ts';
import { blockBytes, encodeHeader, paddedBytes, type TarEntry } from '../../src/platform/tar/tar-header.ts';
import { sourceLimits } from '../sources/limits.ts';
import { buildLimits } from './limits.ts';

/** Begins the names of the files that orion adds to a tar file. COPY does not see them. */
export const addedPrefix = '.orion-build-';

/** Engines would read these as further rules, or as orion's files. */
const isReserved = (path: string): boolean =>
  path.startsWith(addedPrefix) || /^\.(docker|container)ignore(\/|$)/.test(path);

interface Located extends TarEntry {
  /** Of its content in the archive. */
  readonly offset: number;
}

export interface ContextFile extends TarEntry {
  readonly read: () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export function addedFile(path: string, content: string | Buffer): ContextFile {
  const data = Buffer.from(content);
  return { path, kind: 'file', mode: 0o600, bytes: data.length, read: () => [data] };
}

export class BuildContext {
  readonly #archive: string;
  /** Parents come before their children. */
  readonly #entries = new Map<string, Located>();

  private constructor(archive: string) {
    this.#archive = archive;
  }

  /** Throws INVALID, MALFORMED or TOO_LARGE. */
  static async open(archive: string): Promise<BuildContext> {
    const context = new BuildContext(archive);
    const { entriesMax } = sourceLimits;
    const filter = new EntryFilter(createReadStream(archive), { bytesMax: Infinity, entriesMax });
    for await (const entry of filter.entries()) context.#add({ ...entry, offset: filter.bytesRead });
    return context;
  }

  /** Undefined if `path` is neither a file nor a link to one. Throws INVALID. */
  async textOf(path: string): Promise<string | undefined> {
    const found = this.#entries.get(path);
    const entry =
      found?.kind === 'link' ? this.#entries.get(posix.join(path, '..', found.target ?? '')) : found;
    if (entry?.kind !== 'file') return undefined;
    if (entry.bytes > buildLimits.textBytesMax)
      throw invalid(path, `it is larger than ${buildLimits.textBytesMax} bytes`);
    return text(this.#contentOf(entry));
  }

  /** Those that the ignore file of `dockerfile` leaves. */
  async files(dockerfile: string): Promise<readonly ContextFile[]> {
    const rules = await Promise.all(dockerIgnoreFiles(dockerfile).map((file) => this.textOf(file)));
    const isKept = contextFilter(rules.find((one) => one !== undefined) ?? '');
    const kept = new Set<string>();
    for (const path of this.#entries.keys()) {
      if (isReserved(path) || !isKept(path, false)) continue;
      for (let at = path; at !== '.'; at = posix.dirname(at)) kept.add(at);
    }
    const entries = [...this.#entries.values()].filter(({ path }) => kept.has(path));
    return Array.from(entries, (entry) => ({ ...entry, read: () => this.#contentOf(entry) }));
  }

  /** A tar file with the `files` for `dockerfile`, and with `added`. */
  async *pack(dockerfile: string, added: readonly ContextFile[]): AsyncGenerator<Uint8Array> {
    const stamp = { uid: 0, gid: 0, seconds: Math.floor(Date.now() / 1_000) }; // C2
    const ignored = addedFile('.dockerignore', `.dockerignore\n${addedPrefix}*\n`);
    for (const file of [...(await this.files(dockerfile)), ...added, ignored]) {
      yield encodeHeader(file, stamp);
      yield* file.read();
      yield Buffer.alloc(paddedBytes(file.bytes) - file.bytes);
    }
    yield Buffer.alloc(2 * blockBytes);
  }

  /** The ignore file may leave out the target of a hard link. */
  #add(entry: Located): void {
    const { path, kind } = entry;
    const known = this.#entries.get(path);
    if (path === '.' || (known?.kind === 'folder' && kind === 'folder')) return;
    if (known !== undefined) throw invalid(path, 'the source has two entries of this name');
    if (kind === 'hardLink') throw invalid(path, 'it is a hard link: pack the source with copies');
    if (this.#entries.size >= sourceLimits.entriesMax) throw invalid(path, 'the source has too many files');
    this.#add({ path: posix.dirname(path), kind: 'folder', mode: 0o755, bytes: 0, offset: 0 });
    this.#entries.set(path, entry);
  }

  async *#contentOf({ offset, bytes }: Located): AsyncGenerator<Uint8Array> {
    if (bytes > 0) yield* createReadStream(this.#archive, { start: offset, end: offset + bytes - 1 });
  }
}
