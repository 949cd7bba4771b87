// One directory of a mergerfs pool. A walk (tree.ts) uses it to check what the pool shows against the pool's
// branches.
//
// A pool shows what a branch cannot read as absent, and a copy would lose it. It also caches the size and
// times of each name of a file separately, so a write through one hard link does not show at the others for a
// while.
//
// A branch may leave and return during one walk. So whatever seems absent counts only if no branch is missing
// at that moment.

import * as fs from 'node:fs';
import { assertNoGap, markedRootOf } from '../../file-systems/branch-marks.ts';
import { onEachBranch, type PoolPath, poolPathOf, statOn } from '../../file-systems/pools.ts';
import { traitsOf } from '../../file-systems/traits.ts';

export class PoolDirectory {
  readonly #branches: readonly string[];
  readonly #path: PoolPath;
  readonly #place: string | undefined;

  private constructor(branches: readonly string[], path: PoolPath, place: string | undefined) {
    this.#branches = branches;
    this.#path = path;
    this.#place = place;
  }

  /** Undefined on any other file system. */
  static at(directory: string): PoolDirectory | undefined {
    const { branches } = traitsOf(directory);
    return branches && new PoolDirectory(branches, poolPathOf(directory), markedRootOf(directory));
  }

  child(name: string): PoolDirectory {
    return new PoolDirectory(this.#branches, `${this.#path}/${name}`, this.#place);
  }

  /** Adds the names that the pool has left out of its listing. In descending order. */
  complete(listed: readonly string[]): string[] {
    const names = new Set(listed);
    onEachBranch(this.#branches, this.#path, (path) => {
      for (const name of fs.readdirSync(path, 'latin1')) names.add(name);
    });
    this.assertNoGap();
    return [...names].sort((a, b) => (a < b ? 1 : -1));
  }

  assertNoGap(): void {
    assertNoGap(this.#place);
  }

  /** For an entry that the pool has listed, but does not find. */
  assertReadable(name: string): void {
    onEachBranch(this.#branches, `${this.#path}/${name}`, (path) => fs.lstatSync(path));
  }

  /** Corrects the `stats` of a file with several names. */
  refresh(name: string, stats: fs.BigIntStats): void {
    if (stats.nlink < 2n || !stats.isFile()) return;
    const fresh = this.#branches.map((branch) => statOn(branch, `${this.#path}/${name}`)).find(Boolean);
    if (fresh?.isFile() !== true) return;
    const { mode, uid, gid, size, mtimeNs, ctimeNs } = fresh;
    Object.assign(stats, { mode, uid, gid, size, mtimeNs, ctimeNs });
  }
}
