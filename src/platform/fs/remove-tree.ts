// The only recursive removal in orion (test/tidy.test.ts). Users mount shares and disks inside the directories that orion removes.
//
// R1. It enters no mount, also not at the top, or a bind mount of the same file system. The mount point stays, with its parents.
//     On a pool, that includes a mount inside a branch.
// R2. It follows no link, even one that a service puts in the place of a directory meanwhile: each name is resolved in an open parent.
//
// Why not rm(1): `--one-file-system` enters bind mounts, and stops at btrfs subvolumes.

import * as fs from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { present } from '../../lib/assert.ts';
import { isErrno, silentCode } from '../../lib/errors.ts';
import { helperPath } from '../helper-programs.ts';
import { bulkTool, tryRun } from '../process/run.ts';
import { readMountTable } from './mount-table.ts';
import { mountsInBranches, poolType } from './pool-mounts.ts';

const { O_NOFOLLOW, O_RDONLY } = fs.constants;

/** Without /proc, as on macOS, only paths and device numbers are left. R2 does not hold there. */
const hasHandles = fs.existsSync('/proc/self/fdinfo');

/** O_PATH, which Node does not name. It needs no permission, and does not trigger an automount. */
const pathOnly = hasHandles ? 0o10000000 : O_RDONLY;

/** How often a directory is listed again, if a program keeps creating files in it. */
const listingsMax = 10;

/** Below this depth, a parent is closed and later opened again, so that a tree may have any depth. */
const openLevelsMax = 128;

/** Paths and names have one character for each byte. */
interface Level {
  readonly path: string;
  names: string[];
  listings: number;
  hasMount: boolean;
}

/** The way back into a directory. A handle is better: on a pool, the inodes of directories change when a parent is renamed. */
type Way = { readonly handle: number } | { readonly inode: bigint };

/** The mount points that a removal has left. */
export type LeftMounts = readonly string[];

/** Removes `path` in a child process, so that no thread of this one waits for a large tree. It need not exist. */
export async function removeTree(path: string): Promise<LeftMounts> {
  try {
    await fs.promises.lstat(path);
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ENOTDIR')) return [];
    if (isErrno(error, silentCode)) throw error; // An abandoned call may be about to move the tree.
  }
  const { stdout, error } = await tryRun(removalCommand(path), bulkTool);
  if (error !== undefined) throw new Error(`cannot remove ${path}: ${error.reason}`);
  return JSON.parse(stdout) as LeftMounts;
}

export const removalCommand = (path: string): string[] => [process.execPath, helperPath('treeRemover'), path];

/** Like {@link removeTree}, but blocks the thread. */
export function removeTreeSync(path: string): LeftMounts {
  return [...removalSteps(Buffer.from(resolve(path)))].filter((mount) => mount !== undefined);
}

/** Yields after each entry: its path if it is a mount point. It goes on after a failure, and throws the first one at the end. */
export function* removalSteps(absolute: Buffer): Generator<string | undefined, void> {
  const path = absolute.toString('latin1');
  const walk = unlessGone(() => new Walk(dirname(path), basename(path)));
  if (walk === undefined) return;
  try {
    while (!walk.isDone) yield walk.step();
    if (walk.failure !== undefined) throw walk.failure;
  } finally {
    walk.close();
  }
}

class Walk {
  failure: Error | undefined;
  readonly #parents: (Level & { readonly way: Way })[] = [];
  readonly #mount: string;
  #isOnPool: boolean | undefined;
  #level: Level;
  #handle: number;

  constructor(parent: string, name: string) {
    this.#handle = fs.openSync(bytesOf(parent), pathOnly);
    this.#mount = mountOf(this.#handle);
    this.#level = { path: parent, names: [name], listings: 0, hasMount: false };
  }

  get isDone(): boolean {
    return this.#parents.length === 0 && this.#level.names.length === 0;
  }

  step(): string | undefined {
    const level = this.#level;
    const name = level.names.pop();
    if (name === undefined) this.#leave();
    if (name === undefined || this.#attempt(name, () => this.#removeOrEnter(name)) !== 'mount')
      return undefined;
    level.hasMount = true;
    return textOf(`${level.path}/${name}`);
  }

  close(): void {
    fs.closeSync(this.#handle);
    for (const { way } of this.#parents) if ('handle' in way) fs.closeSync(way.handle);
  }

  #removeOrEnter(name: string): 'mount' | undefined {
    try {
      fs.unlinkSync(this.#at(name));
      return undefined;
    } catch (error) {
      if (isErrno(error, 'EBUSY') && this.#isMount(name)) return 'mount';
      // A directory in a read-only parent can still be emptied.
      if (!isErrno(error, 'EISDIR') && !fs.lstatSync(this.#at(name)).isDirectory()) throw error;
    }
    const handle = fs.openSync(this.#at(name), pathOnly | O_NOFOLLOW);
    let unused: number | undefined = handle;
    try {
      if (this.#leadsToMount(handle)) return 'mount'; // R1
      const stats = fs.fstatSync(handle, { bigint: true });
      if (!stats.isDirectory()) {
        fs.unlinkSync(this.#at(name)); // R2
        return undefined;
      }
      const path = `${this.#level.path}/${name}`;
      const directory = nameOf(handle, path);
      // Go and others make their directories read-only.
      if ((stats.mode & 0o700n) !== 0o700n && Number(stats.uid) === process.getuid?.())
        fs.chmodSync(bytesOf(directory), 0o700);
      const names = namesUnlessDenied(directory);
      const staysOpen = this.#parents.length < openLevelsMax;
      const way = staysOpen ? { handle: this.#handle } : { inode: inodeOf(this.#handle) };
      this.#parents.push({ ...this.#level, way });
      this.#level = { path, names, listings: 0, hasMount: false };
      [this.#handle, unused] = [handle, staysOpen ? undefined : this.#handle];
      return undefined;
    } finally {
      if (unused !== undefined) fs.closeSync(unused);
    }
  }

  #leave(): void {
    const { path, hasMount } = this.#level;
    const child = this.#handle;
    const { way, ...parent } = present(this.#parents.pop(), 'the top has no parent to leave');
    const above = hasHandles ? this.#at('..') : bytesOf(parent.path);
    this.#handle = 'handle' in way ? way.handle : fs.openSync(above, pathOnly);
    fs.closeSync(child);
    this.#level = parent;
    if ('inode' in way && inodeOf(this.#handle) !== way.inode)
      throw new Error(`${textOf(path)} was moved during its removal`);
    const name = basename(path);
    if (hasMount) parent.hasMount = true;
    else this.#attempt(name, () => this.#removeEmptied(name));
  }

  #removeEmptied(name: string): void {
    try {
      fs.rmdirSync(this.#at(name));
    } catch (error) {
      const mayChange = isErrno(error, 'ENOTEMPTY', 'ENOTDIR') && this.failure === undefined;
      if (!mayChange || this.#level.listings++ >= listingsMax) throw error;
      this.#level.names.push(name);
    }
  }

  #isMount(name: string): boolean {
    const handle = fs.openSync(this.#at(name), pathOnly | O_NOFOLLOW);
    try {
      return this.#leadsToMount(handle);
    } finally {
      fs.closeSync(handle);
    }
  }

  #leadsToMount(handle: number): boolean {
    if (mountOf(handle) !== this.#mount) return true;
    this.#isOnPool ??= readMountTable().some(({ id, type }) => id === this.#mount && type === poolType);
    if (!this.#isOnPool) return false;
    const path = fs.readlinkSync(`/proc/self/fd/${handle}`);
    return mountsInBranches(path).includes(path);
  }

  #attempt<Result>(name: string, action: () => Result): Result | undefined {
    const path = `${this.#level.path}/${name}`;
    try {
      return unlessGone(action);
    } catch (error) {
      // Its own message names the handle.
      const { code, message } = error as NodeJS.ErrnoException;
      const text = `${message.replace(/, \w+ '.*/s, '')}: ${textOf(path)}`;
      this.failure ??= Object.assign(new Error(text), { code, syscall: 'remove' });
      return undefined;
    }
  }

  #at(name: string): Buffer {
    return bytesOf(`${nameOf(this.#handle, this.#level.path)}/${name}`);
  }
}

const bytesOf = (path: string): Buffer => Buffer.from(path, 'latin1');

const textOf = (path: string): string => bytesOf(path).toString();

const nameOf = (handle: number, path: string): string => (hasHandles ? `/proc/self/fd/${handle}` : path);

const inodeOf = (handle: number): bigint => fs.fstatSync(handle, { bigint: true }).ino;

/** The directory of another user can still be removed if it is empty. */
function namesUnlessDenied(directory: string): string[] {
  try {
    return fs.readdirSync(bytesOf(directory), 'latin1');
  } catch (error) {
    if (isErrno(error, 'EACCES')) return [];
    throw error;
  }
}

function mountOf(handle: number): string {
  const details = hasHandles ? fs.readFileSync(`/proc/self/fdinfo/${handle}`, 'latin1') : '';
  return /^mnt_id:\s*(\d+)/m.exec(details)?.[1] ?? String(fs.fstatSync(handle).dev);
}

function unlessGone<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ENOTDIR')) return undefined;
    throw error;
  }
}
