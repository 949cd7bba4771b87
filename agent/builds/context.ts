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

/** Begins the names of the files that orion adds. Only BuildKit lets COPY see them, and gets no secrets this way. */
export const addedPrefix = '.orion-build-';

/** Engines would read these as further rules, or as orion's files. */
const isReserved = (path: string): boolean =>
  path.startsWith(addedPrefix) || /^\.(docker|container)ignore(\/|$)/.test(path);

interface Located extends TarEntry {
  /** Of its content in the archive. */
  readonly offset: number;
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

  /** The tar file for the engine: what the ignore file of `dockerfile` leaves, and the files in `added`. */
  async *pack(dockerfile: string, added: ReadonlyMap<string, Buffer>): AsyncGenerator<Uint8Array> {
    const rules = await Promise.all(dockerIgnoreFiles(dockerfile).map((file) => this.textOf(file)));
    const isKept = contextFilter(rules.find((one) => one !== undefined) ?? '');
    const kept = new Set<string>();
    for (const path of this.#entries.keys()) {
      if (isReserved(path) || !isKept(path, false)) continue;
      for (let at = path; at !== '.'; at = posix.dirname(at)) kept.add(at);
    }
    const stamp = { uid: 0, gid: 0, seconds: Math.floor(Date.now() / 1_000) }; // C2
    for (const entry of this.#entries.values()) {
      if (!kept.has(entry.path)) continue;
      yield encodeHeader(entry, stamp);
      yield* this.#contentOf(entry);
      yield paddingOf(entry.bytes);
    }
    const ignored = Buffer.from(`.dockerignore\n${addedPrefix}*\n`);
    for (const [path, content] of [...added, ['.dockerignore', ignored] as const]) {
      const header = encodeHeader({ path, kind: 'file', mode: 0o600, bytes: content.length });
      yield Buffer.concat([header, content, paddingOf(content.length)]);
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

const paddingOf = (bytes: number): Buffer => Buffer.alloc(paddedBytes(bytes) - bytes);
