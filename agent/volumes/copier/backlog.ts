// The queue of transfers that a holder has committed while a reader, such as a backup, has pinned the copy.
// The files must not change then, so `defer` moves the passes to UID/backlog/, numbered, and `applyBacklog`
// applies them after the last reader has ended.
//
// B1. The record and the index of such a copy are those of its last generation. Only its files are behind,
//     and they catch up before anything else uses them.
// B2. A backlog does not grow with time. Once it has doubled, the holder offers the index of its files as the
//     base of a transfer, whose passes then replace all earlier ones.
//
// Why not give the reader a tree of hard links: that changes the ctime of each file, so restic would read all
// of them in every backup.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import { link, rename, syncDirectory } from '../../file-systems/operations.ts';
import { entriesIn } from '../directories.ts';
import { dataName } from '../paths.ts';
import { copierLimits } from './limits.ts';
import type { PathFilter } from './path-filter.ts';
import type { DatedIndex } from './records.ts';
import { applyStoredPass, stashPath } from './stored-pass.ts';
import type { Work } from './work.ts';

/** In a commit: the number of its first pass, and whether it replaces the earlier ones (B2). */
export const deferralSchema = z.object({ first: z.int(), isReplacing: z.boolean() });

type Deferral = z.infer<typeof deferralSchema>;

/** The state of a backlog in memory. A copier that starts applies each backlog that it finds. */
export class Backlog {
  /** The generation that the files show. */
  readonly base: DatedIndex;
  /** The paths whose files any of its passes writes to or moves. */
  readonly touched: PathFilter;
  /** The most space that applying it takes, since each pass frees its own. */
  spaceBytes = 0;
  #next = 0;
  /** Since the last transfer from `base`, which had `firstBytes`. */
  #growth: { firstBytes: number; bytes: number; passes: number } | undefined;

  constructor(directory: string, base: Backlog['base'], touched: PathFilter) {
    this.base = { ...base, file: join(directory, 'index') };
    this.touched = touched;
    fs.mkdirSync(directory, 0o700);
    link(base.file, this.base.file);
    syncDirectory(dirname(directory));
  }

  /** Whether the next transfer should replace the backlog instead of extending it (B2). */
  get isOvergrown(): boolean {
    const { firstBytes = 0, bytes = 0, passes = 0 } = this.#growth ?? {};
    return bytes > firstBytes + copierLimits.backlogBytes || passes > copierLimits.backlogPassesMax;
  }

  add({
    passes,
    spaceBytes,
    isReplacing,
  }: {
    passes: number;
    spaceBytes: number;
    isReplacing: boolean;
  }): Deferral {
    const growth = isReplacing ? undefined : this.#growth;
    this.#growth = growth
      ? { ...growth, bytes: growth.bytes + spaceBytes, passes: growth.passes + passes }
      : { firstBytes: spaceBytes, bytes: 0, passes: 0 };
    this.spaceBytes = Math.max(this.spaceBytes, spaceBytes);
    this.#next += passes;
    return { first: this.#next - passes, isReplacing };
  }
}

/** Moves the files of committed passes into a backlog. Can be repeated. */
export function defer(passes: readonly string[], directory: string, { first, isReplacing }: Deferral): void {
  for (const name of isReplacing ? entriesIn(directory) : [])
    if (Number.parseInt(name, 10) < first) removeTreeSync(join(directory, name));
  for (const [position, pass] of passes.entries()) {
    const to = join(directory, String(first + position));
    if (fs.existsSync(stashPath(pass))) rename(stashPath(pass), stashPath(to));
    if (fs.existsSync(pass)) rename(pass, to);
  }
  syncDirectory(directory);
}

/** Brings the files up to date (B1). Can be repeated. The caller removes the directory. */
export async function applyBacklog(directory: string, work: Work): Promise<void> {
  const numbers = fs
    .readdirSync(directory)
    .map((name) => Number.parseInt(name, 10))
    .filter(Number.isInteger);
  for (const number of numbers.sort((a, b) => a - b))
    await applyStoredPass(join(directory, String(number)), join(dirname(directory), dataName), work);
}
