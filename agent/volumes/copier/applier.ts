// Writes a stream of changes (changes.ts) into a directory that only the agent can reach. The caller gives
// `applyPass` a function that feeds it the changes of one pass. The tree is durable when the call resolves.
//
// Applying a pass again after an interruption gives the same tree, because a pass names each path once and
// only sets values.

import * as fs from 'node:fs';
import { assert, present, unreachable } from '../../../src/lib/assert.ts';
import { isErrno } from '../../../src/lib/errors.ts';
import { link, syncFileSystem } from '../../file-systems/operations.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import { writeAttributes } from './attributes.ts';
import { zeroBlock } from './blocks.ts';
import { type Change, diskBytesFor } from './changes.ts';
import { type Entry, isBelow, parentOf, separator, quotePath } from './entry.ts';
import { syncFile, writeAll } from './frames.ts';
import { copierLimits } from './limits.ts';
import { pagesOf } from './pages.ts';
import { removeAll } from './removal.ts';
import { batchTool, requireTool, toolHandlePath } from './tools.ts';
import { Tree } from './tree.ts';
import { Damage, type Work } from './work.ts';

const { blockBytes } = copierLimits;
const { O_CREAT, O_EXCL, O_NOFOLLOW, O_WRONLY } = fs.constants;

export const isRoot = (): boolean => process.getuid?.() === 0;

type Apply = (change: Change) => Promise<void>;

/** Makes `apply` throw DISK_FULL before a change that does not fit. For changes whose space was not checked before. */
export const withSpaceCheck =
  (apply: Apply, work: Work): Apply =>
  (change) => {
    work.claim(diskBytesFor(change));
    return apply(change);
  };

export interface ApplyOptions {
  /** No entry that the pass puts has extended attributes, before or after it. So it needs no tool to look for them. */
  readonly isPlain?: boolean | undefined;
}

/** `openedFile` is the file that was put last. Throws {@link Damage} if `root` lacks something that the changes build on. */
export async function applyPass<T>(
  root: string,
  work: Work,
  feed: (apply: Apply, openedFile: () => number) => Promise<T>,
  { isPlain = false }: ApplyOptions = {},
): Promise<T> {
  // The files of a mount are not those of the copy, and must not be changed.
  const mount = mountsWithin(root).find((point) => point !== root);
  if (mount !== undefined) throw new Error(`something is mounted at ${mount}, inside a copy: unmount it`);
  return Tree.with(root, (tree) =>
    Tree.with(root, async (linked) => {
      const applier = new Applier(tree, linked, work, isPlain);
      try {
        const result = await feed(
          (change) => applier.apply(change),
          () => applier.openedFile(),
        );
        await applier.finish(root);
        return result;
      } finally {
        applier.closeFile();
      }
    }),
  );
}

class Applier {
  readonly #tree: Tree;
  /** The same tree, since a hard link needs two paths at once. */
  readonly #linked: Tree;
  readonly #work: Work;
  readonly #isPlain: boolean;
  /** The last entry and its parents. Each gets its metadata when its content is complete. */
  readonly #unfinished: Entry[] = [];
  readonly #withoutAttributes: Entry[] = [];
  readonly #unsynced: string[] = [];
  #file: number | undefined;

  constructor(tree: Tree, linked: Tree, work: Work, isPlain: boolean) {
    this.#isPlain = isPlain;
    this.#tree = tree;
    this.#linked = linked;
    this.#work = work;
  }

  async apply(change: Change): Promise<void> {
    await this.#work.yield();
    switch (change.kind) {
      case 'put':
        await this.#moveTo(change.entry.path);
        return this.#put(change.entry, change.isNew && change.entry.path !== '');
      case 'block':
        return this.#write(change);
      case 'remove':
        await this.#moveTo(change.path);
        return this.#remove(change.path);
      default:
        return unreachable(change);
    }
  }

  async finish(root: string): Promise<void> {
    await this.#finishUpTo('');
    await writeAttributes(this.#tree, this.#withoutAttributes, this.#work);
    if (this.#unsynced.length > copierLimits.fileSyncsMax || traitsOf(root).isZfs)
      await syncFileSystem(root, this.#work.signal);
    else for (const path of this.#unsynced) await syncFile(this.#tree.at(path));
  }

  openedFile(): number {
    return present(this.#file, 'a file was put last');
  }

  closeFile(): void {
    if (this.#file !== undefined) fs.closeSync(this.#file);
    this.#file = undefined;
  }

  async #moveTo(path: string): Promise<void> {
    await this.#finishUpTo(path);
    const parent = this.#unfinished.at(-1);
    if (path !== '' && (parent?.kind !== 'directory' || parent.path !== parentOf(path)))
      throw new Damage(`the change of ${quotePath(path)} does not follow its directory`);
  }

  async #finishUpTo(path: string): Promise<void> {
    // After its last write, which ZFS may replay with a larger size (../../file-systems/zfs.ts).
    if (this.#file !== undefined)
      fs.ftruncateSync(this.#file, present(this.#unfinished.at(-1), 'an open file is unfinished').size);
    this.closeFile();
    for (let last = this.#unfinished.at(-1); last !== undefined; last = this.#unfinished.at(-1)) {
      if (isBelow(path, last.path)) break;
      this.#unfinished.pop();
      if (last.kind !== 'link') this.#setMetadata(last);
    }
    if (this.#withoutAttributes.length >= copierLimits.attributeFilesMax)
      await writeAttributes(this.#tree, this.#withoutAttributes.splice(0), this.#work);
  }

  async #put(entry: Entry, isNew: boolean): Promise<void> {
    if (isNew) await this.#remove(entry.path);
    const name = this.#tree.at(entry.path);
    if (isNew) await this.#create(entry, name);
    else {
      const stats = requireKind(name, entry.path, entry.kind);
      if (!isRoot()) fs.chmodSync(name, stats.mode | 0o700);
      if (entry.kind === 'file') this.#file = fs.openSync(name, O_WRONLY | O_NOFOLLOW);
    }
    this.#unfinished.push(entry);
  }

  async #create(entry: Entry, name: Buffer): Promise<void> {
    switch (entry.kind) {
      case 'directory':
        return fs.mkdirSync(name, 0o700);
      case 'file':
        this.#file = fs.openSync(name, O_WRONLY | O_CREAT | O_EXCL, 0o600);
        return undefined;
      case 'symlink':
        return fs.symlinkSync(Buffer.from(entry.target, 'latin1'), name);
      case 'link':
        requireKind(this.#linked.at(entry.target), entry.target, 'file');
        return link(this.#linked.at(entry.target), name);
      case 'fifo':
        return this.#createFifo(entry.path);
      default:
        return unreachable(entry.kind);
    }
  }

  /** Creates it under a temporary name, because the arguments of mkfifo must be UTF-8 and the real name need not be. */
  async #createFifo(path: string): Promise<void> {
    const directory = this.#tree.handleOf(parentOf(path));
    assert(directory !== undefined, 'the directory was put before');
    const temporary = parentOf(path) + separator + fifoName;
    try {
      await this.#remove(temporary);
      await requireTool(['mkfifo', `${toolHandlePath(0)}/${fifoName}`], {
        ...batchTool,
        descriptors: [directory],
      });
      fs.renameSync(this.#tree.at(temporary), this.#tree.at(path));
    } finally {
      fs.closeSync(directory);
    }
  }

  #write({ block, data, pages }: Change & { kind: 'block' }): void {
    const position = block * blockBytes;
    const length = Math.min(blockBytes, (this.#unfinished.at(-1)?.size ?? 0) - position);
    if (this.#file === undefined || length <= 0) throw new Damage('a block is outside of its file');
    if (pages !== undefined)
      for (const { offset, page } of pagesOf({ pages, data })) writeAll(this.#file, page, position + offset);
    else writeAll(this.#file, data.length === 0 ? zeroBlock.subarray(0, length) : data, position);
  }

  async #remove(path: string): Promise<void> {
    const stats = fs.lstatSync(this.#tree.at(path), { throwIfNoEntry: false });
    if (stats?.isDirectory() === true) return removeAll(this.#tree.at(path), this.#work);
    try {
      if (stats !== undefined) fs.unlinkSync(this.#tree.at(path));
    } catch (error) {
      // The kernel remembers the names of a pool for a moment after their branch has left.
      if (!isErrno(error, 'ENOENT')) throw error;
    }
  }

  /** In this order, since a change of the owner clears setuid bits and capabilities. */
  #setMetadata(entry: Entry): void {
    const name = this.#tree.at(entry.path);
    try {
      fs.lchownSync(name, entry.uid, entry.gid);
    } catch (error) {
      if (!isErrno(error, 'EPERM', 'EINVAL')) throw error;
      this.#work.warn(
        `files of ${entry.uid}:${entry.gid} lose their owner in the copy: run the agent as root`,
      );
    }
    if (entry.kind !== 'symlink') fs.chmodSync(name, entry.mode);
    const seconds = mtimeInSeconds(entry);
    fs.lutimesSync(name, seconds, seconds);
    if (!this.#isPlain) this.#withoutAttributes.push(entry);
    const isSyncable = entry.kind === 'file' || entry.kind === 'directory';
    if (isSyncable && this.#unsynced.length <= copierLimits.fileSyncsMax) this.#unsynced.push(entry.path);
  }
}

/** Half a microsecond survives the rounding. Node takes a negative number for "now", but not a string. */
export const mtimeInSeconds = ({ mtimeUs }: Entry): string =>
  String((mtimeUs + (mtimeUs < 0 ? -0.5 : 0.5)) / 1e6);

const fifoName = '.orion-fifo-5c1e7a90';

export function requireKind(name: Buffer, path: string, kind: Entry['kind']): fs.Stats {
  const stats = fs.lstatSync(name, { throwIfNoEntry: false });
  const isRight = kind === 'file' ? stats?.isFile() : kind === 'directory' && stats?.isDirectory();
  if (stats === undefined || isRight !== true)
    throw new Damage(`the copy lacks the ${kind} ${quotePath(path)}`);
  return stats;
}
