// Keeps the changed blocks of a paused volume in a file, from which a pass sends them after the pause.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { blockCountOf, hashAt, hashBytes, type Hasher, unreadableHash, zeroHash } from './blocks.ts';
import { assertCopyable, type Change, decodeChange, encodeChange } from './changes.ts';
import { type Entry, noBytes, quotePath } from './entry.ts';
import { type FrameBuffer, readFrames } from './frames.ts';
import { unreadable } from './pass.ts';
import type { Work } from './work.ts';

/** Gives `entry` its hashes, and closes `file`. */
export async function spoolFile(
  entry: Entry,
  file: number,
  { hasher, add, work }: { readonly hasher: Hasher; readonly add: FrameBuffer['add']; readonly work: Work },
): Promise<void> {
  try {
    assertCopyable(entry);
    add(...encodeChange({ kind: 'put', entry, isNew: false }));
    entry.hashes = Buffer.allocUnsafe(blockCountOf(entry.size) * hashBytes);
    for (const { block, data, hash } of hasher.read(file, entry.size)) {
      if (hash === unreadableHash) throw unreadable(entry);
      hash.copy(entry.hashes, block * hashBytes);
      if (hash !== zeroHash && !hash.equals(hashAt(entry.formerHashes ?? noBytes, block)))
        add(...encodeChange({ kind: 'block', block, data }));
      work.countRead(data.length);
      if (work.isDue) await work.yield();
    }
  } finally {
    fs.closeSync(file);
  }
}

/** Reads a spool once, in order. Must be closed. */
export class SpoolReader {
  readonly #frames: Generator<Buffer, void>;
  #path: string | undefined;

  constructor(spool: string) {
    this.#frames = readFrames(spool);
  }

  /** Valid until the next call. */
  read({ path }: Entry, block: number): Buffer {
    for (let frame = this.#frames.next(); frame.done !== true; frame = this.#frames.next()) {
      const change: Change = decodeChange(frame.value);
      if (change.kind === 'put') this.#path = change.entry.path;
      else if (change.kind === 'block' && this.#path === path && change.block === block) return change.data;
    }
    throw new OrionError('INTERNAL', `the pause has not preserved ${quotePath(path)}`);
  }

  close(): void {
    this.#frames.return();
  }
}
