// What a walk must ask the branches of a pool about one of its directories.
//
// A pool shows what a branch cannot read as absent, and a copy would lose it. It also caches the size and times of each name of a file
// separately, so a write through one hard link does not show at the others for a while.

import * as fs from 'node:fs';
import { onEachBranch, type PoolPath, poolPathOf, statOn } from '../../file-systems/pools.ts';
import { traitsOf } from '../../file-systems/traits.ts';

export class PoolDirectory {
  readonly #branches: readonly string[];
  readonly #path: PoolPath;

  private constructor(branches: readonly string[], path: PoolPath) {
    this.#branches = branches;
    this.#path = path;
  }

  /** Undefined on any other file system. */
  static at(directory: string): PoolDirectory | undefined {
    const { branches } = traitsOf(directory);
    return branches && new PoolDirectory(branches, poolPathOf(directory));
  }

  child(name: string): PoolDirectory {
    return new PoolDirectory(this.#branches, `${this.#path}/${name}`);
  }

  assertListable(): void {
    onEachBranch(this.#branches, this.#path, (path) => fs.readdirSync(path));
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
