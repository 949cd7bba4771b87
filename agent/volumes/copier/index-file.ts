// Reads and writes an *index*: a file that lists all entries of a tree (entry.ts) in path order. It is
// streamed, or searched through catalog.ts, but never loaded into memory.
//
// Its *digest* covers all that a copy must reproduce, so trees with equal digests under one key are equal.

import { createHash } from 'node:crypto';
import { decodeEntry, encodeEntry, type Entry, stampBytes } from './entry.ts';
import { headerBytes, readFrames, writeFrames } from './frames.ts';
import type { Work } from './work.ts';

export interface Summary {
  readonly digest: string;
  /** Of its files. */
  readonly sizeBytes: number;
  readonly entries: number;
}

/** Without `path`, it only computes the summary. */
export async function writeIndex(
  path: string | undefined,
  work: Work,
  fill: (add: (entry: Entry) => void) => Promise<void>,
): Promise<Summary> {
  const hash = createHash('sha256');
  let [sizeBytes, entries] = [0, 0];
  const write = (addFrame?: (body: Buffer) => void): Promise<void> =>
    fill((entry) => {
      const body = encodeEntry(entry);
      hash.update(body.subarray(stampBytes));
      sizeBytes += entry.size;
      entries += 1;
      addFrame?.(body);
    });
  await (path === undefined ? write() : writeFrames(path, work, write));
  return { digest: hash.digest('hex'), sizeBytes, entries };
}

export const summarize = (path: string, work: Work): Promise<Summary> =>
  writeIndex(undefined, work, async (add) => {
    for (const body of readFrames(path)) {
      add(decodeEntry(body));
      if (work.isDue) await work.yield();
    }
  });

/** The entries of an index, as the input of a pass. */
export function* batchesIn(path: string): Generator<readonly Entry[], void> {
  for (const body of readFrames(path)) yield [decodeEntry(body)];
}

/** Reads an index once, in order. Must be closed. */
export class IndexReader {
  /** In the file, of the entry that was read last. */
  offset = 0;
  #end = 0;
  readonly #frames: Generator<Buffer, void> | undefined;
  #next: Entry | undefined;

  /** Without `path`, the index is empty. */
  constructor(path: string | undefined) {
    this.#frames = path === undefined ? undefined : readFrames(path);
  }

  /** Takes the next entry if it comes before `path`. Every entry comes before `undefined`. */
  takeBefore(path: string | undefined): Entry | undefined {
    const next = this.peek();
    if (next === undefined || (path !== undefined && next.path >= path)) return undefined;
    this.#next = undefined;
    return next;
  }

  /** Takes the entry of `path`, and drops those before it. */
  take(path: string): Entry | undefined {
    while (this.takeBefore(path) !== undefined);
    return this.peek()?.path === path ? this.takeBefore(undefined) : undefined;
  }

  /** Like {@link take}, for a path that may be far ahead. */
  async seek(path: string, work: Work): Promise<Entry | undefined> {
    while (this.takeBefore(path) !== undefined) if (work.isDue) await work.yield();
    return this.take(path);
  }

  close(): void {
    this.#frames?.return();
  }

  peek(): Entry | undefined {
    if (this.#next !== undefined) return this.#next;
    const frame = this.#frames?.next();
    if (frame?.done !== false) return undefined;
    this.offset = this.#end;
    this.#end += headerBytes + frame.value.length;
    return (this.#next = decodeEntry(frame.value));
  }
}
