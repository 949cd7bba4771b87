// Saves what a transfer is about to destroy of a peak, and rebuilds a peak as a plain directory (peaks.ts has the layout).
//
//   saved/HASH.file      a hard link to a file that has left the copy, which takes no further space
//   saved/HASH.blocks    the overwritten blocks of a file at their offsets; a reflink of all of it, where that is possible
//
// Why not a tree of hard links: transfers and, after a failover, services write into the files of a copy.
//
// V1. Each block of a peak is in the copy, or in the era of that peak or a later one. Blocks are found by their hashes, so saving too
//     much, as for a transfer that then fails, is harmless.
// V2. A rebuilt peak shares no inode with the copy once the transfer is applied.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { applyPass, claiming } from './applier.ts';
import { blockCountOf, hashAt, Hasher, zeroBlock, zeroHash } from './blocks.ts';
import { hasReflinks } from './capture-methods.ts';
import { decodeChange } from './changes.ts';
import { decodeEntry, type Entry, isBelow } from './entry.ts';
import { readFrames, writeAll } from './frames.ts';
import { IndexReader } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { StoredPeak } from './peaks.ts';
import { handlePath, Tree } from './tree.ts';
import type { Work } from './work.ts';

const { blockBytes } = copierLimits;

export interface SalvageOptions {
  readonly peak: StoredPeak;
  /** From that of the peak to the last. */
  readonly eras: readonly string[];
  /** The copy, before the transfer is applied. */
  readonly copy: Tree;
  readonly work: Work;
}

const hasData = (entry: Entry | undefined): entry is Entry => entry?.kind === 'file' && entry.size > 0;

const savedPath = (era: string, { path }: Entry, kind: 'file' | 'blocks'): string =>
  join(era, 'saved', `${createHash('sha256').update(path, 'latin1').digest('hex').slice(0, 32)}.${kind}`);

function blocksOf({ size }: Entry, first = 0): number[] {
  return Array.from({ length: Math.max(0, blockCountOf(size) - first) }, (_, at) => first + at);
}

/** The most that `blocks` add to the file `saved`. */
function missingBytes(entry: Entry, blocks: readonly number[], saved: string): number {
  const filled = blocks.filter((block) => !hashAt(entry.hashes, block).equals(zeroHash)).length;
  const allocated = (fs.statSync(saved, { throwIfNoEntry: false })?.blocks ?? 0) * 512;
  return Math.max(0, Math.min(entry.size, filled * blockBytes) - allocated);
}

export class Salvage {
  /** Whether it has written anything. The caller syncs the file system. */
  hasSaved = false;
  readonly #options: SalvageOptions;
  readonly #hasher: Hasher;

  constructor(options: SalvageOptions) {
    this.#options = options;
    this.#hasher = new Hasher(options.peak.key);
  }

  /** V1, for the newest peak. Older ones need nothing else. */
  async save(passFile: string): Promise<void> {
    const { peak, work } = this.#options;
    const index = new IndexReader(peak.file);
    let written: { readonly entry: Entry; readonly blocks: number[] } | undefined;
    try {
      for (const body of readFrames(passFile)) {
        const change = decodeChange(body);
        if (work.isDue) await work.yield();
        if (change.kind === 'block') {
          if (change.block < blockCountOf(written?.entry.size ?? 0)) written?.blocks.push(change.block);
          continue;
        }
        if (written !== undefined) await this.#saveBlocks(written.entry, written.blocks);
        written = undefined;
        const path = change.kind === 'put' ? change.entry.path : change.path;
        const known = index.take(path);
        if (change.kind === 'remove' || (change.isNew && path !== '')) {
          await this.#saveFile(known);
          while (isBelow(index.peek()?.path ?? '', path)) await this.#saveFile(index.takeBefore(undefined));
        } else if (hasData(known)) {
          const { size } = change.entry;
          written = {
            entry: known,
            blocks: size < known.size ? blocksOf(known, Math.floor(size / blockBytes)) : [],
          };
        }
      }
      if (written !== undefined) await this.#saveBlocks(written.entry, written.blocks);
    } finally {
      index.close();
    }
  }

  /** Creates `to`. `nextIndex` is of the copy after the transfer, which needs `spareBytes`. Throws DISK_FULL. */
  async rebuild(
    to: string,
    { nextIndex, spareBytes }: { nextIndex: string; spareBytes: number },
  ): Promise<void> {
    const { peak, work } = this.#options;
    let neededBytes = spareBytes;
    if (!hasReflinks(peak.era)) {
      await this.#eachEntry(nextIndex, (entry, whole) => {
        if (hasData(entry) && whole === undefined)
          neededBytes += missingBytes(entry, blocksOf(entry), savedPath(peak.era, entry, 'blocks'));
      });
    }
    work.requireSpace(neededBytes);
    fs.mkdirSync(to, 0o700);
    await Tree.with(to, (tree) =>
      applyPass(to, work, (apply) =>
        this.#eachEntry(nextIndex, async (entry, whole) => {
          if (hasData(entry)) fs.linkSync(whole ?? (await this.#complete(entry)), tree.at(entry.path));
          await claiming(apply, work)({ kind: 'put', entry, isNew: !hasData(entry) });
        }),
      ),
    );
  }

  /** `whole`: a saved file that is exactly the entry. */
  async #eachEntry(
    nextIndex: string,
    visit: (entry: Entry, whole: string | undefined) => Promise<void> | void,
  ): Promise<void> {
    const { peak, work } = this.#options;
    const next = new IndexReader(nextIndex);
    try {
      for (const body of readFrames(peak.file)) {
        const entry = decodeEntry(body);
        const stays = next.take(entry.path)?.kind === 'file';
        await visit(entry, hasData(entry) ? this.#wholeOf(entry, stays) : undefined);
        if (work.isDue) await work.yield();
      }
    } finally {
      next.close();
    }
  }

  #wholeOf(entry: Entry, stays: boolean): string | undefined {
    for (const era of this.#options.eras) {
      if (fs.existsSync(savedPath(era, entry, 'blocks'))) return undefined;
      const path = savedPath(era, entry, 'file');
      const stats = fs.statSync(path, { throwIfNoEntry: false });
      if (stats !== undefined) return stays && stats.nlink > 1 ? undefined : path; // V2
    }
    return undefined;
  }

  async #saveFile(entry: Entry | undefined): Promise<void> {
    const { eras, peak, copy, work } = this.#options;
    if (work.isDue) await work.yield();
    const file = hasData(entry) ? this.#openInCopy(entry) : undefined;
    if (entry === undefined || file === undefined) return;
    fs.closeSync(file);
    this.hasSaved = true;
    try {
      fs.linkSync(copy.at(entry.path), savedPath(eras.at(-1) ?? peak.era, entry, 'file'));
    } catch (error) {
      // No hard link leaves a btrfs subvolume, but a reflink does.
      if (isErrno(error, 'EXDEV', 'EMLINK', 'EPERM')) await this.#saveBlocks(entry, blocksOf(entry));
      else if (!isErrno(error, 'EEXIST')) throw error;
    }
  }

  /** Also without blocks, since the file shows that the metadata may have changed. */
  async #saveBlocks(entry: Entry, blocks: readonly number[]): Promise<void> {
    const { eras, peak } = this.#options;
    const file = this.#openInCopy(entry);
    if (file === undefined) return;
    await this.#fill(savedPath(eras.at(-1) ?? peak.era, entry, 'blocks'), entry, { blocks, sources: [file] });
  }

  /** Returns a file with all blocks of `entry`. */
  async #complete(entry: Entry): Promise<string> {
    const { eras, peak } = this.#options;
    const path = savedPath(peak.era, entry, 'blocks');
    const saved = (kind: 'file' | 'blocks'): number[] =>
      eras
        .map((era) => savedPath(era, entry, kind))
        .filter((other) => other !== path && fs.existsSync(other))
        .map((other) => fs.openSync(other, 'r'));
    const sources = [saved('file'), this.#openInCopy(entry) ?? [], saved('blocks')].flat();
    await this.#fill(path, entry, { blocks: blocksOf(entry), sources, isFinal: true });
    return path;
  }

  /** Closes `sources`. With `isFinal`, a block that none of them has, which is damage, is taken from the first. */
  async #fill(
    path: string,
    entry: Entry,
    options: { blocks: readonly number[]; sources: readonly number[]; isFinal?: boolean },
  ): Promise<void> {
    const { blocks, sources, isFinal = false } = options;
    const { work } = this.#options;
    const read = (source: number | undefined, block: number): ReturnType<Hasher['readBlock']> =>
      this.#hasher.readBlock(source, entry.size, block);
    const opened = [...sources];
    this.hasSaved = true;
    try {
      const file = openSaved(path, sources[0]);
      opened.push(file);
      const neededBytes = missingBytes(entry, blocks, path);
      if (neededBytes > copierLimits.reserveStepBytes) work.requireSpace(neededBytes);
      for (const block of blocks) {
        if (work.isDue) await work.yield();
        const expected = hashAt(entry.hashes, block);
        const present = read(file, block);
        if (present.hash.equals(expected)) continue;
        let data = expected.equals(zeroHash) ? zeroBlock.subarray(0, present.data.length) : undefined;
        for (const source of sources) {
          if (data !== undefined) break;
          const found = read(source, block);
          if (found.hash.equals(expected)) data = found.data;
        }
        data ??= isFinal ? read(sources[0], block).data : undefined;
        if (data === undefined) continue;
        work.claim(data.length);
        work.countRead(data.length);
        writeAll(file, data, block * blockBytes);
      }
    } finally {
      for (const one of opened) fs.closeSync(one);
    }
  }

  #openInCopy({ path }: Entry): number | undefined {
    const handle = this.#options.copy.handleOf(path);
    if (handle === undefined) return undefined;
    try {
      return fs.fstatSync(handle).isFile() ? fs.openSync(handlePath(handle), 'r') : undefined;
    } finally {
      fs.closeSync(handle);
    }
  }
}

/** A new one is a reflink of `source` if the file system has them, and otherwise empty. */
function openSaved(path: string, source: number | undefined): number {
  try {
    if (source !== undefined && !fs.existsSync(path))
      fs.copyFileSync(handlePath(source), path, fs.constants.COPYFILE_FICLONE_FORCE);
  } catch {
    // Its blocks are copied instead.
  }
  if (fs.existsSync(path)) fs.chmodSync(path, 0o600);
  return fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600);
}
