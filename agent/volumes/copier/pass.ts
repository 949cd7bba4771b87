// A *pass* is one run over the entries of a tree. `runPass` reads the changed files, writes the tree's new
// index, and sends each target the changes from the index that the target has (differ.ts).
//
// Each block is read once, for its hash and for all targets. So afterwards every target has exactly the new
// index, even if the files changed meanwhile. capture.ts decides whether that is the state of the tree at one
// moment.
//
// P1. An unchanged file is read only for a target that lacks it. A block that then differs from the index is
//     *rotten* (bit rot), and must not overwrite an intact one: the index keeps its hash, and the targets
//     that lack it fail. It is sent only if no holder can have the intact one.

import * as fs from 'node:fs';
import { type Block, blockCountOf, hashAt, hashBytes, Hasher, unreadableHash, zeroHash } from './blocks.ts';
import { assertCopyable } from './changes.ts';
import { Differ, type Target } from './differ.ts';
import { type Entry, isUnread, noBytes, quotePath } from './entry.ts';
import { type Summary, writeIndex } from './index-file.ts';
import type { PageSums } from './pages.ts';
import { allEntries, type Scan, scanEntries } from './scan.ts';
import { isUntouched } from './scrub.ts';
import type { Batches } from './tracking/selection.ts';
import type { Work } from './work.ts';

/** Decides whether a rotten block is sent, and is notified of it (P1). */
export interface RotPolicy {
  /** Whether the targets are all the holders that the volume has. */
  hasAllHolders(): boolean;
  /** `entry` has the hashes of the intact file. `isAccepted`: the rotten block was sent. */
  onRot(entry: Entry, isAccepted: boolean): void;
}

/** For entries that all have their hashes. It is called in order, for the blocks that a target lacks. */
type ReadBlock = (entry: Entry, block: number) => Promise<Buffer> | Buffer;

/** `open` is called at most once for each entry, and returns undefined if the file is gone. */
export type PassInput = { readonly batches: Batches } & (
  | { readonly open: (entry: Entry) => number | undefined }
  | { readonly read: ReadBlock }
);

export interface PassOptions {
  readonly key: string;
  readonly targets: readonly Target[];
  /** Where the index goes. */
  readonly file: string | undefined;
  readonly work: Work;
  readonly rot?: RotPolicy | undefined;
  /** For the index of a copy, whose unreadable blocks the owner then sends. Otherwise they fail the pass. */
  readonly allowsUnreadable?: boolean;
  /** Gets the blocks that are read. */
  readonly pageSums?: PageSums | undefined;
}

export const passInputFrom = (scan: Scan): PassInput => ({
  batches: allEntries(scanEntries(scan), scan),
  open: (entry) => scan.tree.openFile(entry),
});

export async function runPass(input: PassInput, options: PassOptions): Promise<Summary> {
  const { key, targets, file, work } = options;
  const differs = targets.map((target) => new Differ(target));
  const run = { ...options, hasher: new Hasher(key), differs };
  try {
    return await writeIndex(file, work, async (add) => {
      for await (const batch of input.batches) {
        for (const entry of batch) {
          const behind = differs.filter((differ) => !differ.skip(entry));
          if (behind.length > 0 || isUnread(entry)) await sendEntry(entry, input, behind, run);
          add(entry);
          if (work.isDue) await work.yield();
        }
      }
      for (const differ of differs) await differ.removeBefore(undefined, work);
    });
  } finally {
    for (const differ of differs) differ.close();
  }
}

type Run = PassOptions & { readonly hasher: Hasher; readonly differs: readonly Differ[] };

export const unreadable = ({ path }: Entry): Error =>
  Object.assign(new Error(`the disk cannot read ${quotePath(path)}`), { code: 'EIO', syscall: 'read' });

/** `behind`: the differs that have not skipped it. */
async function sendEntry(entry: Entry, input: PassInput, behind: readonly Differ[], run: Run): Promise<void> {
  const { hasher, differs, work } = run;
  assertCopyable(entry);
  const opened: (number | undefined)[] = [];
  const open = (): number | undefined => {
    if (opened.length === 0 && 'open' in input) opened.push(input.open(entry));
    return opened[0];
  };
  let first: Block | undefined;
  const blockAt = (block: number): Block =>
    block === 0
      ? (first ??= hasher.readBlock(open(), entry.size, 0))
      : hasher.readBlock(open(), entry.size, block);
  const firstHash = (): Buffer => (isUnread(entry) ? blockAt(0).hash : hashAt(entry.hashes, 0));
  try {
    for (const differ of behind) await differ.begin(entry, firstHash, work);
    if (!isUnread(entry) && !differs.some((differ) => differ.lacksDataOf(entry))) return;
    if ('read' in input) await sendLacking(entry, input.read, run);
    else entry.hashes = await readFile(entry, open(), blockAt, run);
  } finally {
    if (opened[0] !== undefined) fs.closeSync(opened[0]);
  }
}

async function sendLacking(entry: Entry, read: ReadBlock, { differs, pageSums, work }: Run): Promise<void> {
  for (let block = 0; block < blockCountOf(entry.size); block++) {
    const hash = hashAt(entry.hashes, block);
    const lacking = differs.filter((differ) => differ.lacks(block, hash));
    if (lacking.length === 0) continue;
    const data = hash.equals(zeroHash) ? noBytes : await read(entry, block);
    pageSums?.add(hash, data);
    for (const differ of lacking) await differ.sendBlock(entry, block, hash, data);
    work.countRead(data.length);
    if (work.isDue) await work.yield();
  }
}

async function readFile(
  entry: Entry,
  file: number | undefined,
  blockAt: (block: number) => Block,
  { hasher, differs, work, rot, pageSums, allowsUnreadable = false }: Run,
): Promise<Buffer> {
  const hashes = Buffer.allocUnsafe(blockCountOf(entry.size) * hashBytes);
  for (let block = 0; block < blockCountOf(entry.size); block++) {
    const { data, hash: found } = blockAt(block);
    const known = isUnread(entry) ? found : hashAt(entry.hashes, block);
    const isRotten = rot !== undefined && !found.equals(known) && isUntouched(file, entry);
    if (found === unreadableHash && !isRotten && !allowsUnreadable) throw unreadable(entry);
    const isWithheld = isRotten && !(rot.hasAllHolders() && differs.every((one) => one.lacks(block, known)));
    if (isRotten) rot.onRot({ ...entry }, !isWithheld);
    else pageSums?.add(found, data);
    const hash = isWithheld ? known : isRotten ? hasher.hash(data) : found;
    hash.copy(hashes, block * hashBytes);
    for (const differ of differs) {
      if (!differ.lacks(block, hash)) continue;
      if (isWithheld) differ.refuse(entry);
      else await differ.sendBlock(entry, block, hash, data);
    }
    work.countRead(data.length);
    if (work.isDue) await work.yield();
  }
  return hashes;
}
