// Walks a directory tree and opens its files safely, although a service may change it at any moment. Callers
// use `Tree.with`, and then `walk` for the entries, `openFile` to read one, and `at` for a path to pass to
// `fs`.
//
// T1. No symbolic link below the root is followed. Each directory is opened relative to its open parent. Node
//     has no openat, so paths lead through /proc/self/fd.
// T2. Only regular files are opened for reading, since opening a FIFO blocks, and opening a device can have
//     effects.
// T3. An entry is read only from the inode that the walk found. If its path leads elsewhere by then, it loses
//     its stamp: a directory that is renamed and renamed back would otherwise leave wrong content under a
//     stamp that is still valid.
// T4. On a pool, a walk also asks the branches (pool-directory.ts).

import * as fs from 'node:fs';
import { isErrno, OrionError } from '../../../src/lib/errors.ts';
import { showsSnapshots } from '../../../src/platform/fs/zfs-snapshots.ts';
import { blankEntry, type Entry, isBelow, noBytes, parentOf, separator, quotePath } from './entry.ts';
import { copierLimits } from './limits.ts';
import { PoolDirectory } from './pool-directory.ts';
import type { Work } from './work.ts';

const { O_DIRECTORY, O_NOFOLLOW, S_IFMT, S_IFDIR, S_IFREG, S_IFLNK, S_IFIFO, S_IFSOCK } = fs.constants;

/** O_PATH, which Node does not name: a handle that only identifies a file. */
const pathOnly = 0o10000000;

const kindsByType = new Map<number, Entry['kind']>([
  [S_IFDIR, 'directory'],
  [S_IFREG, 'file'],
  [S_IFLNK, 'symlink'],
  [S_IFIFO, 'fifo'],
]);

export const handlePath = (handle: number): string => `/proc/self/fd/${handle}`;

const typeOf = (stats: fs.BigIntStats): number => Number(stats.mode) & S_IFMT;

const inodeOf = (stats: fs.BigIntStats): bigint => BigInt.asUintN(64, stats.ino);

export interface WalkOptions {
  /** Gives the names to visit in a directory, in descending order, or undefined for all of it. */
  readonly selection?: { namesIn(path: string): string[] | undefined } | undefined;
  /** Called with each name of a file that has several. */
  readonly onLinked?: ((path: string, inode: bigint) => void) | undefined;
}

/** A directory that a walk is in. */
interface Level {
  readonly path: string;
  /** Those that are left. */
  readonly names: string[];
  readonly isWhole: boolean;
  readonly device: bigint;
  readonly pooled: PoolDirectory | undefined;
}

export class Tree {
  readonly #root: string;
  readonly #rootHandle: number;
  /** The last of the directories that lead to the last path. Those above them are opened again from the root. */
  readonly #open: { readonly path: string; readonly handle: number }[] = [];
  /** The first directory on a pool that a walk has met (T4). */
  #pool: PoolDirectory | undefined;
  /** Whether a walk has met another file system, or a nested subvolume. */
  hasMounts = false;
  /** The disk space of the files that walks have met. */
  usedBytes = 0;

  /** Must be closed. */
  constructor(root: string) {
    if (process.platform !== 'linux') throw new OrionError('INVALID', 'copies of volumes need Linux');
    this.#root = root;
    this.#rootHandle = fs.openSync(root, pathOnly | O_DIRECTORY);
  }

  static async with<T>(root: string, use: (tree: Tree) => Promise<T>): Promise<T> {
    const tree = new Tree(root);
    try {
      return await use(tree);
    } finally {
      tree.close();
    }
  }

  close(): void {
    for (const { handle } of this.#open) fs.closeSync(handle);
    fs.closeSync(this.#rootHandle);
  }

  /** A name of `path` for calls that do not follow its last part (T1). Valid until the next call. */
  at(path: string): Buffer {
    const name = path === '' ? '.' : path.slice(path.lastIndexOf(separator) + 1);
    return Buffer.from(`${handlePath(this.#enter(parentOf(path)))}/${name}`, 'latin1');
  }

  /** A handle that the caller closes. Undefined if `path` is gone. */
  handleOf(path: string): number | undefined {
    return this.#unlessGone(path, () => fs.openSync(this.at(path), pathOnly | O_NOFOLLOW));
  }

  /** Like {@link handleOf}, but only if the path still has the inode that the walk found (T3). */
  handleOfEntry(entry: Entry): number | undefined {
    const handle = this.handleOf(entry.path);
    if (handle !== undefined) {
      const stats = fs.fstatSync(handle, { bigint: true });
      if (inodeOf(stats) === entry.inode && kindsByType.get(typeOf(stats)) === entry.kind) return handle;
      fs.closeSync(handle);
    }
    entry.ctimeNs = -1n;
    return undefined;
  }

  /** Opens a file of a walk for reading (T2, T3). Undefined if it is gone or was replaced. */
  openFile(entry: Entry): number | undefined {
    const handle = this.handleOfEntry(entry);
    if (handle === undefined) return undefined;
    try {
      return this.#unlessGone(entry.path, () => fs.openSync(handlePath(handle), 'r'));
    } finally {
      fs.closeSync(handle);
    }
  }

  /** Opens whichever regular file has this path for reading (T2). */
  openAt(path: string): number | undefined {
    const handle = this.handleOf(path);
    if (handle === undefined) return undefined;
    try {
      return fs.fstatSync(handle).isFile() ? fs.openSync(handlePath(handle), 'r') : undefined;
    } finally {
      fs.closeSync(handle);
    }
  }

  /** Without attributes and hashes. Sockets and device files count as FIFOs, and each name of a file as a file. */
  entryAt(path: string): Entry | undefined {
    const found = this.#inspect(path);
    return (
      found && entryFromStats(path, kindsByType.get(typeOf(found.stats)) ?? 'fifo', found.stats, found.target)
    );
  }

  /** In descending order, and without the snapshots of a ZFS dataset. */
  namesIn(path: string): string[] {
    const names = this.#unlessGone(path, () => {
      const directory = handlePath(this.#enter(path));
      return fs.readdirSync(directory, 'latin1').filter((name) => !showsSnapshots(directory, name));
    });
    return (names ?? []).sort((a, b) => (a < b ? 1 : -1));
  }

  /** All entries in the order of their paths, without attributes and hashes. Sockets are left out: they mean nothing without their process. */
  *walk(
    excluded: ReadonlySet<string>,
    work: Work,
    { selection, onLinked }: WalkOptions = {},
  ): Generator<Entry, void> {
    const device = fs.fstatSync(this.#rootHandle, { bigint: true }).dev;
    const links = new HardLinks(onLinked);
    const levels: Level[] = [];
    for (let path: string | undefined = ''; path !== undefined; path = nextPath(levels)) {
      if (path !== '' && excluded.has(path)) continue;
      const found = this.#inspect(path);
      if (found === undefined && path === '') throw new Error(`cannot read ${this.#root}: is /proc mounted?`);
      const [parent, name] = [levels.at(-1), path.slice(path.lastIndexOf(separator) + 1)];
      if (found === undefined) {
        parent?.pooled?.assertReadable(name);
        continue;
      }
      const { stats, target } = found;
      parent?.pooled?.refresh(name, stats);
      if (stats.dev !== device) this.hasMounts = true;
      const type = typeOf(stats);
      const kind = kindsByType.get(type);
      if (kind === undefined) {
        if (type !== S_IFSOCK) work.warn(`the device file ${quotePath(path)} is not copied`);
        continue;
      }
      if (path.length > copierLimits.pathBytesMax)
        throw new OrionError(
          'TOO_LARGE',
          `the path ${quotePath(path)} is longer than 32 KiB; remove or exclude one of its directories`,
        );
      const first = kind === 'file' ? links.firstPathOf(path, stats) : undefined;
      if (kind === 'file' && first === undefined)
        this.usedBytes += Math.min(Number(stats.size), Number(stats.blocks) * 512);
      yield first === undefined
        ? entryFromStats(path, kind, stats, target)
        : { ...blankEntry, path, kind: 'link', target: first };
      if (kind !== 'directory') continue;
      const selected = parent?.isWhole === true ? undefined : selection?.namesIn(path);
      const pooled = parent?.device === stats.dev ? parent.pooled?.child(name) : this.#pooled(path);
      const names = selected ?? pooled?.complete(this.namesIn(path)) ?? this.namesIn(path);
      this.#pool ??= pooled;
      levels.push({ path, names, isWhole: selected === undefined, device: stats.dev, pooled });
    }
  }

  /** Undefined unless it is on a pool (T4). */
  #pooled(directory: string): PoolDirectory | undefined {
    return this.#unlessGone(directory, () => PoolDirectory.at(handlePath(this.#enter(directory))));
  }

  #inspect(path: string): { readonly stats: fs.BigIntStats; readonly target: string } | undefined {
    return this.#unlessGone(path, () => {
      const name = this.at(path);
      const stats = fs.lstatSync(name, { bigint: true });
      return { stats, target: typeOf(stats) === S_IFLNK ? fs.readlinkSync(name, 'latin1') : '' };
    });
  }

  #enter(directory: string): number {
    for (;;) {
      const { path, handle } = this.#open.at(-1) ?? { path: '', handle: this.#rootHandle };
      if (path === directory) return handle;
      if (isBelow(directory, path)) {
        const end = directory.indexOf(separator, path.length + 1);
        const child = end === -1 ? directory : directory.slice(0, end);
        const name = Buffer.from(`${handlePath(handle)}/${child.slice(path.length + 1)}`, 'latin1');
        this.#open.push({ path: child, handle: fs.openSync(name, pathOnly | O_DIRECTORY | O_NOFOLLOW) });
        for (const above of this.#open.splice(0, this.#open.length - copierLimits.openLevelsMax))
          fs.closeSync(above.handle);
      } else {
        this.#open.pop();
        fs.closeSync(handle);
      }
    }
  }

  #unlessGone<T>(path: string, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      // EINVAL: it is no symlink any more.
      if (isErrno(error, 'ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL')) {
        this.#pool?.assertNoGap();
        return undefined;
      }
      if (!isErrno(error, 'EACCES')) throw error;
      throw new OrionError(
        'FORBIDDEN',
        `the agent may not read ${quotePath(path)} in ${this.#root}; run it as root, or exclude that path`,
      );
    }
  }
}

function nextPath(levels: Level[]): string | undefined {
  for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
    const name = level.names.pop();
    if (name !== undefined) return level.path + separator + name;
    levels.pop();
  }
  return undefined;
}

/** Remembers a file with several names until all of them were seen. */
class HardLinks {
  readonly #files = new Map<bigint, { readonly path: string; left: number }>();
  readonly #onLinked: WalkOptions['onLinked'];

  constructor(onLinked: WalkOptions['onLinked']) {
    this.#onLinked = onLinked;
  }

  firstPathOf(path: string, { dev, ino, nlink }: fs.BigIntStats): string | undefined {
    if (nlink < 2n) return undefined;
    this.#onLinked?.(path, BigInt.asUintN(64, ino));
    const id = (dev << 64n) + ino;
    const file = this.#files.get(id);
    if (file === undefined) this.#files.set(id, { path, left: Number(nlink) - 1 });
    else if (--file.left === 0) this.#files.delete(id);
    return file?.path;
  }
}

const entryFromStats = (path: string, kind: Entry['kind'], stats: fs.BigIntStats, target: string): Entry => ({
  path,
  kind,
  mode: Number(stats.mode) & 0o7777,
  uid: Number(stats.uid),
  gid: Number(stats.gid),
  mtimeUs: Number(stats.mtimeNs / 1_000n),
  size: kind === 'file' ? Number(stats.size) : 0,
  target,
  inode: inodeOf(stats),
  ctimeNs: stats.ctimeNs,
  attributes: '',
  hashes: noBytes,
});
