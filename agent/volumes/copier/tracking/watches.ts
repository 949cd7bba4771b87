// Sets an inotify watch on every directory of a tree, and turns events into paths. tracker.ts calls `start`
// once, and `takeChanges` before each scan.
//
// W1. A directory that is new or was moved is reported as a whole tree, after it has got its watches. So no
//     change in it is missed, although its events may be absent, or have its former path.

import * as fs from 'node:fs';
import { showsSnapshots } from '../../../../src/platform/fs/zfs-snapshots.ts';
import { separator } from '../entry.ts';
import { copierLimits } from '../limits.ts';
import { handlePath, Tree } from '../tree.ts';
import type { Work } from '../work.ts';
import { eventBits, Inotify } from './inotify.ts';

export interface Changed {
  readonly entries: string[];
  /** Names that were created, removed or moved. */
  readonly trees: string[];
}

interface Unwatched {
  readonly path: string;
  /** Of its parent. */
  readonly device: number;
}

/** After an error or a loss of events, it must be closed. */
export class Watches {
  readonly #data: string;
  readonly #excluded: ReadonlySet<string>;
  readonly #inotify = new Inotify();
  /** By watch. */
  readonly #paths = new Map<number, string>();
  /** The directories at which another file system or subvolume begins. Each scan must meet them, since they rule out a snapshot. */
  readonly #borders = new Set<string>();

  constructor(data: string, excluded: ReadonlySet<string>) {
    this.#data = data;
    this.#excluded = excluded;
  }

  start(work: Work): Promise<void> {
    return this.#watchTrees([''], work);
  }

  /** The changes since the last call. Undefined if events were lost. */
  async takeChanges(work: Work): Promise<Changed | undefined> {
    const events = await this.#inotify.takeEvents();
    if (events.some(({ bits }) => (bits & eventBits.lost) !== 0)) return undefined;
    const changed: Changed = { entries: [], trees: [] };
    const directories: string[] = [];
    for (const { watch, name, bits } of events) {
      const directory = this.#paths.get(watch);
      if (directory === undefined) return undefined;
      const path = name === '' ? directory : directory + separator + name;
      if (name !== '' && this.#excluded.has(path)) {
        changed.entries.push(directory);
        continue;
      }
      const isNamed = (bits & eventBits.named) !== 0;
      (isNamed ? changed.trees : changed.entries).push(path);
      if (isNamed && (bits & eventBits.directory) !== 0) directories.push(path);
    }
    for (const { watch, bits } of events) if ((bits & eventBits.ended) !== 0) this.#paths.delete(watch);
    await this.#watchTrees(directories, work); // W1
    changed.entries.push(...this.#borders);
    return changed;
  }

  close(): void {
    this.#inotify.close();
  }

  #watchTrees(paths: readonly string[], work: Work): Promise<void> {
    return Tree.with(this.#data, async (tree) => {
      const { dev } = fs.statSync(this.#data);
      const due = paths.map((path) => ({ path, device: dev })).toReversed();
      for (let next = due.pop(); next !== undefined; next = due.pop())
        for (const below of await this.#watch(tree, next, work)) due.push(below);
    });
  }

  /** Returns the directories in it. */
  async #watch(tree: Tree, { path, device }: Unwatched, work: Work): Promise<readonly Unwatched[]> {
    await work.yield();
    const isLeftOut = (path !== '' && this.#excluded.has(path)) || path.length > copierLimits.pathBytesMax;
    const handle = isLeftOut ? undefined : tree.handleOf(path);
    if (handle === undefined) return [];
    try {
      const stats = fs.fstatSync(handle);
      if (!stats.isDirectory()) return [];
      if (stats.dev === device) this.#borders.delete(path);
      else this.#borders.add(path);
      this.#paths.set(await this.#inotify.watch(handle, this.#paths.size), path);
      const names = await directoriesIn(handle, work);
      return names.map((name) => ({ path: path + separator + name, device: stats.dev }));
    } finally {
      fs.closeSync(handle);
    }
  }
}

async function directoriesIn(handle: number, work: Work): Promise<string[]> {
  const names: string[] = [];
  const directory = fs.opendirSync(handlePath(handle), { encoding: 'latin1', bufferSize: 256 });
  try {
    for (let entry = directory.readSync(); entry !== null; entry = directory.readSync()) {
      if (entry.isDirectory() && !showsSnapshots(handlePath(handle), entry.name)) names.push(entry.name);
      if (work.isDue) await work.yield();
    }
    return names;
  } finally {
    directory.closeSync();
  }
}
