// A resumable local copy of a directory whose writers cannot be paused. It continues after any interruption,
// a power cut included. Callers run `copyResumably` while the app runs, and again with `isFinal` after it has
// stopped.
//
//   data/      the copy
//   key        the key of the block hashes
//   index      the entries that the copy had when this file was written, with the stamps of their originals
//   journal    only after an interrupted pass: the entries that this pass has made durable
//
// M1. An entry has a stamp only if that stamp would show any later change of its original (S1 and S2 of
//     scan.ts).
// M2. The journal exists before a pass changes the copy. So without it, the index describes the copy exactly.
// M3. With it, a file of the copy counts only if the journal lists it, or if it is older than the index. The
//     others are copied again.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import { rename, syncDirectory, syncFileSystem, writeFile } from '../../file-systems/operations.ts';
import { dataName } from '../paths.ts';
import { applyPass, withSpaceCheck } from './applier.ts';
import { blockCountOf, hashBytes, newKey, unreadableHash } from './blocks.ts';
import { type Change, diskBytesFor } from './changes.ts';
import { encodeEntry, type Entry, hasSameMetadata, isUnread } from './entry.ts';
import { FrameBuffer, readFrames, syncFile, writeAll } from './frames.ts';
import { IndexReader, writeIndex } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { measure } from './local-copy.ts';
import { runPass } from './pass.ts';
import { removeAll } from './removal.ts';
import { type ScanStart, type Scan, scanEntries } from './scan.ts';
import { createDataDirectory } from './subvolumes.ts';
import { Tree } from './tree.ts';
import { type CopyOptions, Damage, Work } from './work.ts';

export interface ResumableCopy {
  readonly from: string;
  /** Private, and on the file system of the volumes. */
  readonly directory: string;
  /** The writers have stopped, and the copy must become exact. */
  readonly isFinal: boolean;
}

export interface ResumableCopyOptions extends CopyOptions {
  /** The inodes that any process has mapped shared and writable. */
  readonly mappedInodes: () => ReadonlySet<bigint>;
  /** How much work an interruption can lose. */
  readonly checkpointMs?: number;
}

const checkpointMsDefault = 5_000;

const filesIn = (directory: string): Record<'data' | 'key' | 'index' | 'journal' | 'next', string> => ({
  data: join(directory, dataName),
  key: join(directory, 'key'),
  index: join(directory, 'index'),
  journal: join(directory, 'journal'),
  next: join(directory, 'next'),
});

/** The copy is durable when this resolves. A final one throws BUSY if the directory keeps changing. */
export async function copyResumably(copy: ResumableCopy, options: ResumableCopyOptions): Promise<void> {
  const { from, directory, isFinal } = copy;
  await prepare(directory, options);
  const work = new Work(directory, options);
  if (!isFinal) {
    const [wanted, had] = [
      await measure({ data: from }, work),
      await measure({ data: filesIn(directory).data }, work),
    ];
    work.totalBytes = wanted.sizeBytes;
    work.requireSpace(
      Math.max(0, wanted.usedBytes - had.usedBytes),
      Math.max(0, wanted.entries - had.entries),
    );
  }
  let previousBytes = Infinity;
  for (let passes = 0; passes < copierLimits.draftsMax; passes++) {
    const bytes = await runJournaledPass(copy, work, options);
    const isShrinking = bytes > copierLimits.draftBytesMin && bytes < previousBytes * 0.75;
    if (isFinal ? bytes === 0 : !isShrinking) return;
    previousBytes = bytes;
  }
  if (isFinal)
    throw new OrionError('BUSY', `${from} keeps changing while the app is stopped: stop what writes to it`);
}

/** Makes the index describe the copy (M3), or starts over. */
async function prepare(directory: string, options: CopyOptions): Promise<void> {
  const { data, key, index, journal } = filesIn(directory);
  const work = new Work(directory, options);
  if ([data, key, index].every((path) => fs.existsSync(path))) {
    try {
      return fs.existsSync(journal) ? await recover(directory, work) : undefined;
    } catch (error) {
      if (!(error instanceof Damage)) throw error;
    }
  }
  await removeAll(directory);
  fs.mkdirSync(directory, { mode: 0o700 });
  await createDataDirectory(data);
  writeFile(key, newKey());
  writeFile(index, '');
}

/** Returns the bytes of its changes. */
async function runJournaledPass(
  { from, directory }: ResumableCopy,
  work: Work,
  options: ResumableCopyOptions,
): Promise<number> {
  const { data, key, index, journal: journalPath } = filesIn(directory);
  const scanStart = { timeMs: Date.now(), mapped: options.mappedInodes() };
  // M1: every stamp in the index was settled.
  const previous = {
    file: index,
    digest: '',
    sizeBytes: 0,
    entries: 0,
    scanStart: { ...scanStart, mapped: new Set<bigint>() },
  };
  const journal = new Journal(journalPath, work, options.checkpointMs ?? checkpointMsDefault);
  let bytes = 0;
  try {
    syncDirectory(directory); // M2
    await Tree.with(from, (tree) =>
      applyPass(data, work, (apply) => {
        const send = (change: Change): Promise<void> => {
          bytes += diskBytesFor(change);
          return withSpaceCheck(apply, work)(change);
        };
        const scan = { tree, excluded: new Set<string>(), previous, scanStart, work };
        return runPass(
          { batches: journaled(scan, journal), open: (entry) => tree.openFile(entry) },
          { key: fs.readFileSync(key, 'utf8'), targets: [{ base: index, send }], file: undefined, work },
        );
      }),
    );
    await journal.checkpoint();
  } finally {
    journal.close();
  }
  rename(journalPath, index);
  syncDirectory(directory);
  return bytes;
}

/** The entries of a scan, one at a time. The pass has copied each when it asks for the next. */
async function* journaled(scan: Scan, journal: Journal): AsyncGenerator<readonly Entry[], void> {
  for await (const batch of scanEntries(scan)) {
    for (const entry of batch) {
      if (!isUnread(entry)) scan.work.countRead(entry.size); // It counts as progress.
      yield [entry];
      await journal.add(isSettled(entry, scan.scanStart) ? entry : { ...entry, ctimeNs: -1n }); // M1
    }
  }
}

const isSettled = ({ inode, ctimeNs }: Entry, { timeMs, mapped }: ScanStart): boolean =>
  ctimeNs < BigInt(timeMs - copierLimits.settleMs) * 1_000_000n && !mapped.has(inode);

/** Writes entries only after their data is durable. */
class Journal {
  readonly #path: string;
  readonly #work: Work;
  readonly #checkpointMs: number;
  readonly #file: number;
  readonly #pending = new FrameBuffer();
  #pendingCount = 0;
  #position = 0;
  #dueMs: number;

  constructor(path: string, work: Work, checkpointMs: number) {
    this.#path = path;
    this.#work = work;
    this.#checkpointMs = checkpointMs;
    this.#file = fs.openSync(path, 'w', 0o600);
    this.#dueMs = performance.now() + checkpointMs;
  }

  async add(entry: Entry): Promise<void> {
    this.#pending.add(encodeEntry(entry));
    this.#pendingCount += 1;
    if (performance.now() >= this.#dueMs || this.#pendingCount >= copierLimits.journalEntriesMax)
      await this.checkpoint();
  }

  async checkpoint(): Promise<void> {
    await syncFileSystem(this.#path, this.#work.signal);
    const bytes = this.#pending.take();
    this.#work.claim(bytes.length);
    writeAll(this.#file, bytes, this.#position);
    this.#position += bytes.length;
    this.#pendingCount = 0;
    await syncFile(this.#path);
    this.#dueMs = performance.now() + this.#checkpointMs;
  }

  close(): void {
    fs.closeSync(this.#file);
  }
}

/** Rebuilds the index after an interrupted pass, from the files that can still be trusted (M3). */
async function recover(directory: string, work: Work): Promise<void> {
  const { data, index, journal, next } = filesIn(directory);
  cutTornEnd(journal);
  const indexedNs = fs.statSync(index, { bigint: true }).mtimeNs;
  const [earlier, interrupted] = [new IndexReader(index), new IndexReader(journal)];
  const knownAs = (found: Entry): Entry | undefined => {
    const [old, recent] = [earlier.take(found.path), interrupted.take(found.path)];
    const isWhole = (known: Entry | undefined): boolean =>
      known !== undefined && hasSameMetadata({ ...known, attributes: '' }, found);
    if (isWhole(old) && found.ctimeNs < indexedNs && found.kind !== 'link') return old;
    // The applier sets attributes in batches, so they may be missing.
    if (recent === undefined || !isWhole(recent)) return undefined;
    return recent.attributes === '' ? recent : { ...recent, mtimeUs: Number.NaN };
  };
  try {
    await Tree.with(data, (tree) =>
      writeIndex(next, work, async (add) => {
        for (const found of tree.walk(new Set(), work)) {
          add(knownAs(found) ?? unknown(found));
          if (work.isDue) await work.yield();
        }
      }),
    );
  } finally {
    earlier.close();
    interrupted.close();
  }
  // Data that the interrupted pass left in the page cache must be durable before the index vouches for it.
  await syncFileSystem(directory, work.signal);
  rename(next, index);
  syncDirectory(directory);
  fs.rmSync(journal);
}

/** An entry that differs from every original, in its metadata and in each block. */
const unknown = (found: Entry): Entry => ({
  ...found,
  mtimeUs: Number.NaN,
  ctimeNs: -1n,
  hashes: Buffer.alloc(blockCountOf(found.size) * hashBytes, unreadableHash),
});

function cutTornEnd(journal: string): void {
  const whole = new FrameBuffer();
  let bytes = 0;
  try {
    for (const body of readFrames(journal)) {
      whole.add(body);
      bytes += whole.take().length;
    }
  } catch (error) {
    if (!(error instanceof Damage)) throw error;
    fs.truncateSync(journal, bytes);
  }
}
