// Tells the files that processes have written in a version's directory from those that the agent has put there, and chooses those
// that go to the next version. It only reads.

import type { Stats } from 'node:fs';
import * as fs from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import { sourceLimits } from './limits.ts';

/** By path within the directory, parents first. */
export type Entries = ReadonlyMap<string, Stats>;

/** A directory as it was before a process ran in it. */
export interface Listing {
  readonly stamps: ReadonlyMap<string, string>;
  /** The paths that the source does not have. */
  readonly built: ReadonlySet<string>;
}

/** Tools derive these directories from the source, so they must not outlive it. */
const derived = new Set(['node_modules', '__pycache__', '.venv', 'venv', '.next', '.nuxt', '.cache']);
const code = /\.(?:[cm]?js|css|html|map|wasm)$/;
const dispensable =
  /(?:^|\/)(?:logs?|te?mp|cache)\/|\.(?:log(?:\.[\w.-]+)?|pid|lock|pyc|tmp|tsbuildinfo)$|(?:^|\/)nohup\.out$/;
/** What a program that compiles itself at its start has made. */
const compiled = /(?:^|\/)(?:dist|build)\/.*\.(?:[cm]?js|d\.ts|css|html|map|wasm)$/;
/** SQLite applies such a file to whichever database has its name. */
const journalSuffixes = ['-wal', '-shm', '-journal'];

export function ignoreVanished(error: unknown): undefined {
  if (isErrno(error, 'ENOENT', 'ENOTDIR')) return undefined;
  throw error;
}

/** Without sockets and pipes. Throws if there are too many. */
export async function entriesIn(root: string): Promise<Entries> {
  const entries = new Map<string, Stats>();
  const directories = [''];
  for (const directory of directories) {
    for (const name of (await fs.readdir(join(root, directory)).catch(ignoreVanished)) ?? []) {
      const path = join(directory, name);
      const stats = derived.has(name) ? undefined : await fs.lstat(join(root, path)).catch(ignoreVanished);
      if (stats?.isDirectory()) directories.push(path);
      if (stats?.isDirectory() || stats?.isFile() || stats?.isSymbolicLink()) entries.set(path, stats);
      if (entries.size > sourceLimits.listedMax)
        throw new Error(`${root} has more than ${sourceLimits.listedMax} files: keep them in a volume`);
    }
  }
  return entries;
}

export const stampOf = (stats: Stats): string =>
  stats.isDirectory() ? '' : `${stats.size} ${Math.floor(stats.mtimeMs)}`;

/** `given`: the paths of settings and secrets. */
export const writtenOf = (entries: Entries, { stamps }: Listing, given: readonly string[]): Entries =>
  new Map(
    [...entries].filter(
      ([path, stats]) => stamps.get(path) !== stampOf(stats) && !given.includes(path) && !compiled.test(path),
    ),
  );

/** The first file that is worth a downtime, unlike a log. */
export const dataIn = (written: Entries): string | undefined =>
  [...written].find(([path, stats]) => !stats.isDirectory() && !dispensable.test(path))?.[0];

interface Destination {
  readonly entries: Entries;
  readonly listing: Listing;
  /** A process runs in it, so none of its files is replaced. */
  readonly isInUse: boolean;
}

interface Division {
  /** The destination gets them, or already shares them. */
  readonly taken: readonly string[];
  /** It has something else in their place. */
  readonly left: readonly string[];
  /** Its own journals that do not belong to the databases that it gets. */
  readonly outdated: readonly string[];
}

export function divide(written: Entries, to: Destination): Division {
  const left = new Set<string>();
  const isTaken = (path: string, stats: Stats): boolean => {
    const present = to.entries.get(path);
    if (left.has(dirname(path))) return false;
    if (present === undefined) return true;
    if (stats.isDirectory() || present.isDirectory()) return stats.isDirectory() && present.isDirectory();
    if (present.ino === stats.ino) return true;
    const isOwn = to.listing.built.has(path) ? code.test(path) : to.listing.stamps.has(path);
    const isNewer = to.listing.stamps.get(path) !== stampOf(present) && present.mtimeMs > stats.mtimeMs;
    return !isOwn && !isNewer && !to.isInUse;
  };
  for (const [path, stats] of written) if (!isTaken(path, stats)) left.add(path);
  const outdated: string[] = [];
  for (const [path, present] of to.entries) {
    const database = written.get(path);
    const isKept = to.isInUse || database === undefined || left.has(path);
    // Both directories may have had this database for a while. A journal from before its last change is spent.
    const isShared = database?.ino === present.ino;
    const isSpent = (journal: Stats): boolean => journal.mtimeMs < present.mtimeMs;
    for (const journal of journalSuffixes.map((suffix) => path + suffix)) {
      const [ours, theirs] = [written.get(journal), to.entries.get(journal)];
      if (ours !== undefined && ours.ino === theirs?.ino) continue;
      if (ours !== undefined && (isKept || (isShared && isSpent(ours)))) left.add(journal);
      if (theirs !== undefined && !isKept && (!isShared || isSpent(theirs))) outdated.push(journal);
    }
  }
  return { taken: [...written.keys()].filter((path) => !left.has(path)), left: [...left], outdated };
}
