// Restores a file or directory, which arrives as a parcel (parcel.ts), into a volume whose services run. It
// stages the parcel, saves the files that it will replace as kept data, and then installs each entry
// (install.ts).
//
// - The volume changes only after the whole parcel has arrived, and all that it replaces is durable kept
//   data.
// - Nothing is deleted, and no directory is replaced: it may have newer files, or be mounted in a container.
// - A file that is already the same takes no space and is not touched. So a restore that was interrupted can
//   be repeated.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import { isAppId } from '../../../src/model/services/app-users.ts';
import type { PathRestored } from '../../../src/model/volumes/files-schema.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { applyPass, withSpaceCheck } from '../copier/applier.ts';
import { type Change, diskBytesFor } from '../copier/changes.ts';
import { type Entry, hasSameMetadata, isBelow, pathFrom, separator, quotePath } from '../copier/entry.ts';
import { writeAll } from '../copier/frames.ts';
import { copierLimits } from '../copier/limits.ts';
import type { Tree } from '../copier/tree.ts';
import { Work } from '../copier/work.ts';
import { keptIdOf, type KeptRecord, moveDurably, writeKeptRecord } from '../layout.ts';
import { partName } from '../paths.ts';
import { assertNoDatabase } from './databases.ts';
import { canOverwrite, install, overwrite, type Step, temporaryName } from './install.ts';
import { changesOf } from './parcel.ts';
import { isInSubtreeOrParent, readBlocks, TreeSource } from './sources.ts';

/** Each takes about 1 KiB of memory. */
const stepsMax = 200_000;

export interface Destination {
  /** The files of the volume. */
  readonly data: string;
  /** An empty directory, and the area of kept data on the same disk. */
  readonly scratch: string;
  readonly kept: string;
  /** The paths that containers mount by themselves. They would stay on a replaced file. */
  readonly mounted: readonly string[];
  /** Such a file is written in place, if that is safe. Otherwise it is refused. */
  readonly overwritesMounted?: true;
  /** For what is replaced. */
  readonly record: KeptRecord;
}

export class PathRestore {
  readonly #tree: Tree;
  readonly #live: TreeSource;
  readonly #to: Destination;
  readonly #work: Work;
  readonly #steps: Step[] = [];
  /** The entries of the volume that get replaced, and the directories above them, in order. */
  readonly #replaced: Entry[] = [];
  /** The directories above the current entry that are not in that list yet. */
  #parents: Entry[] = [];
  /** Of the volume's root. */
  #owners: { readonly before: number; readonly now: number } | undefined;

  constructor(tree: Tree, to: Destination, signal: AbortSignal) {
    this.#tree = tree;
    this.#to = to;
    this.#work = new Work(to.scratch, { signal }, copierLimits.ownerReserveBytes);
    this.#live = new TreeSource(tree, this.#work);
  }

  async run(path: string, parcel: AsyncIterable<Change>): Promise<PathRestored> {
    this.#assertClosed(path);
    await this.#stage(path, parcel);
    assertNoDatabase(
      this.#tree,
      this.#steps.map(({ entry }) => entry),
    );
    const copy = await this.#copyReplaced();
    this.#requireSpace();
    this.#assertClosed(path);
    const kept = copy && this.#keep(copy);
    try {
      for (const step of this.#steps) {
        const isInPlace = step.former !== undefined && this.#isMounted(step.former);
        await (isInPlace ? overwrite : install)(this.#tree, step, this.#work);
      }
      await syncFileSystem(this.#to.data);
    } catch (cause) {
      const before = kept === undefined ? '' : `, and the earlier ones are kept as ${kept}`;
      throw new Error(`Some files may be written already${before}. ${messageOf(cause)}`, { cause });
    }
    return { files: this.#steps.filter(({ entry }) => entry.kind !== 'directory').length, kept };
  }

  #assertClosed(path: string): void {
    const open = this.#live.findOpenFile(path);
    if (open !== undefined)
      throw new OrionError(
        'CONFLICT',
        `A program has ${quotePath(open.path)} open for writing. If it is a database, restore the whole volume. Otherwise, stop its service first.`,
      );
  }

  #isMounted({ path }: Entry): boolean {
    return this.#to.mounted.some((one) => pathFrom(one) === path);
  }

  async #stage(path: string, parcel: AsyncIterable<Change>): Promise<void> {
    let last: { readonly entry: Entry; readonly content: string; readonly file: number } | undefined;
    const finish = async (): Promise<void> => {
      if (last === undefined) return;
      await this.#plan(last.entry, last.content, last.file);
      fs.closeSync(last.file);
    };
    for await (const change of parcel) {
      await this.#work.yield();
      this.#work.claim(diskBytesFor(change));
      if (change.kind === 'block' && last !== undefined) {
        writeAll(last.file, change.data, change.block * copierLimits.blockBytes);
      } else if (change.kind === 'put' && isInSubtreeOrParent(change.entry.path, path)) {
        await finish();
        const content = join(this.#to.scratch, String(this.#steps.length)); // It overwrites one that needed no step.
        last = {
          entry: this.#withPresentOwner(change.entry),
          content,
          file: fs.openSync(content, 'w+', 0o600),
        };
        fs.ftruncateSync(last.file, change.entry.size);
      } else throw new Error(`The transfer has data that is not part of ${quotePath(path)}.`);
    }
    await finish();
  }

  /** The volume may have passed to the user of an app since (../../users/handover.ts). The first entry is its root. */
  #withPresentOwner(entry: Entry): Entry {
    if (entry.path === '')
      this.#owners = { before: entry.uid, now: this.#tree.entryAt('')?.uid ?? entry.uid };
    const { before, now = 0 } = this.#owners ?? {};
    return entry.uid === before && isAppId(now) ? { ...entry, uid: now } : entry;
  }

  async #plan(entry: Entry, content: string, file: number): Promise<void> {
    const { path } = entry;
    if (path.endsWith(separator + temporaryName)) return;
    const former = this.#tree.entryAt(path);
    this.#parents = this.#parents.filter((parent) => isBelow(path, parent.path));
    if (former !== undefined) {
      if (former.kind === 'fifo' || (former.kind === 'directory') !== (entry.kind === 'directory'))
        throw new OrionError(
          'CONFLICT',
          `${quotePath(path)} is no longer a ${entry.kind} in the volume: rename or remove it first.`,
        );
      if (former.kind === 'directory') return void this.#parents.push(former);
      if (await this.#isSame(entry, file, former)) return;
      if (this.#isMounted(entry) && !(this.#to.overwritesMounted && canOverwrite(this.#tree, entry)))
        throw new OrionError(
          'CONFLICT',
          `${quotePath(path)} is mounted as a single file: stop its service first.`,
        );
      this.#replaced.push(...this.#parents.splice(0), former);
    }
    if (this.#steps.push({ entry, former, content }) > stepsMax)
      throw new Error(
        `More than ${stepsMax} files differ: restore smaller directories, or the whole volume.`,
      );
  }

  /** Compares the content, too, because damage changes no time. */
  async #isSame(entry: Entry, file: number, former: Entry): Promise<boolean> {
    if (!hasSameMetadata({ ...entry, attributes: '' }, former)) return false;
    if (entry.kind !== 'file') return true;
    const staged = readBlocks(file, entry);
    for (const data of this.#live.blocksOf(former)) {
      if (!data.equals(staged.next().value as Buffer)) return false;
      if (this.#work.isDue) await this.#work.yield();
    }
    return true;
  }

  /** Returns the directory of the future kept data, unless nothing gets replaced. */
  async #copyReplaced(): Promise<string | undefined> {
    if (this.#replaced.length === 0) return undefined;
    const directory = join(this.#to.scratch, 'replaced');
    fs.mkdirSync(join(directory, partName), { recursive: true, mode: 0o700 });
    await applyPass(join(directory, partName), this.#work, async (apply) => {
      for await (const change of changesOf(this.#live, this.#live.withAttributes(this.#replaced)))
        await withSpaceCheck(apply, this.#work)(change);
    });
    return directory;
  }

  /** On the disk of the staged files, each of them makes space for the next. */
  #requireSpace(): void {
    const { data, scratch } = this.#to;
    const isOtherDisk = fs.statSync(data).dev !== fs.statSync(scratch).dev;
    let [largest, growth] = [0, 0];
    for (const { content, former } of this.#steps) {
      const bytes = fs.statSync(content).blocks * 512;
      largest = Math.max(largest, bytes + growth);
      if (isOtherDisk) growth += Math.max(0, bytes - (former?.size ?? 0));
    }
    new Work(data, { reserveBytes: 0 }).requireSpace(largest);
  }

  #keep(directory: string): string {
    const { kept, record } = this.#to;
    const id = keptIdOf(record);
    writeKeptRecord(directory, record);
    moveDurably(directory, join(kept, id));
    return id;
  }
}
