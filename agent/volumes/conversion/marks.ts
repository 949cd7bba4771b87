// Computes and compares *marks*: fingerprints by which the original of a conversion is recognised after it
// was renamed or copied. These functions block, so only helper processes call them.
//
// Nothing is written to an original, so the marks come from what it has: its inode, and the names, sizes and
// times of its files.
//
// K1. Everyone who can read the cluster sees the marks. So the content adds only 16 bits, and none for a
//     single file, which may be a password.

import * as fs from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { hash128 } from '../../../src/lib/hash.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import type { Former, Recognised } from '../../../src/model/volumes/conversion-schema.ts';
import type { OriginalMarks } from '../../../src/model/volumes/status-schema.ts';
import { showsSnapshots } from '../../../src/platform/fs/zfs-snapshots.ts';
import { birthTimeOf } from '../../file-systems/birth-times.ts';

const entriesMax = 20_000;
/** The beginnings of so many files are read. */
const samplesMax = 256;
const sampleBytes = 4_096;

/** Undefined if it throws, as for a file that is missing or may not be read. */
function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** The time of birth tells a reused inode apart, and the node a cloned disk. */
export function inodeMarkOf(node: string, path: string): string | undefined {
  const stats = attempt(() => fs.statSync(path, { bigint: true }));
  const birthNs = stats === undefined ? 0n : birthTimeOf(path, stats);
  return birthNs === 0n ? undefined : hash128(`${node} ${stats?.ino} ${birthNs}`);
}

function sampleOf(path: string): string {
  const file = fs.openSync(path, fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
  try {
    const buffer = Buffer.alloc(sampleBytes);
    return buffer.toString('latin1', 0, fs.readSync(file, buffer));
  } finally {
    fs.closeSync(file);
  }
}

/**
 * Hashes the names, sizes and times of the files in `root`, a path without links. Empty if it has no data.
 */
function digestsOf(root: string): Pick<OriginalMarks, 'content' | 'times'> {
  const paths = [root];
  const files: { readonly path: string; readonly stats: fs.Stats }[] = [];
  const device = attempt(() => fs.statSync(root).dev);
  for (const path of paths) {
    const stats = attempt(() => fs.lstatSync(path));
    if (stats?.isFile() === true && stats.size > 0) files.push({ path, stats });
    if (stats?.isDirectory() !== true || stats.dev !== device || paths.length === entriesMax) continue;
    const names = (
      attempt(() => fs.readdirSync(path).filter((name) => !showsSnapshots(path, name))) ?? []
    ).toSorted();
    paths.push(...names.slice(0, entriesMax - paths.length).map((name) => join(path, name)));
  }
  if (files.length === 0) return {};
  const sizes = files.map(({ path, stats }) => [relative(root, path), stats.size]);
  const samples = files
    .filter(({ path }) => path !== root)
    .slice(0, samplesMax)
    .map(({ path }) => attempt(() => sampleOf(path)));
  return {
    content: hash128(JSON.stringify(sizes)) + hash128(samples.join()).slice(0, 4), // K1
    times: hash128(files.map(({ stats }) => Math.floor(stats.mtimeMs)).join()),
  };
}

export function marksOf(node: string, path: string): OriginalMarks {
  const [inode, parent] = [inodeMarkOf(node, path), inodeMarkOf(node, dirname(path))];
  const real = attempt(() => fs.realpathSync(path));
  return { ...(inode && { inode }), ...(parent && { parent }), ...(real && digestsOf(real)) };
}

/** The originals that are at, above or below `paths` under another name than their own. */
export function recognise(node: string, paths: readonly string[], formers: readonly Former[]): Recognised[] {
  const digests = new Map<string, ReturnType<typeof digestsOf>>();
  const digestsAt = (path: string): ReturnType<typeof digestsOf> => {
    const found = digests.get(path) ?? digestsOf(attempt(() => fs.realpathSync(path)) ?? path);
    digests.set(path, found);
    return found;
  };
  return formers.flatMap((former) => {
    const isHere = former.node === node;
    const exists = isHere && fs.existsSync(former.path);
    // Release 0.4.0 recorded no marks.
    const marks = former.marks ?? (exists ? marksOf(node, former.path) : undefined);
    const likenessAt = (candidate: string, isAsked: boolean): Recognised['likeness'] | undefined => {
      const hasName = basename(candidate) === basename(former.path);
      if (marks === undefined)
        return hasName && isAsked && isHere && mayBeRenamed(candidate, former) ? 'similar' : undefined;
      if (marks.inode !== undefined && marks.inode === inodeMarkOf(node, candidate)) return 'same';
      // This also finds the gap that `--move` has left.
      if (hasName && marks.parent !== undefined && marks.parent === inodeMarkOf(node, dirname(candidate)))
        return 'same';
      if (
        marks.content === undefined ||
        !(hasName || isAsked) ||
        marks.content !== digestsAt(candidate).content
      )
        return undefined;
      return marks.times === digestsAt(candidate).times ? 'same' : 'similar';
    };
    return paths.flatMap((path): Recognised | [] => {
      if (isHere && (isWithin(path, [former.path]) || isWithin(former.path, [path]))) return [];
      const real = attempt(() => fs.realpathSync(path)) ?? path;
      for (const candidate of candidatesAround(real, former.path)) {
        const likeness = likenessAt(candidate, candidate === real);
        if (likeness === undefined) continue;
        const ownPath = resolve(former.path, relative(candidate, real));
        return { path, volume: former.volume, likeness, ...(exists && { ownPath }) };
      }
      return [];
    });
  });
}

/** `path`, the directories above it, and the paths below it at which the end of `original` would be. */
function candidatesAround(path: string, original: string): readonly string[] {
  const [own, other] = [path.split('/'), original.split('/')];
  return [
    ...own.slice(1).map((_, count) => own.slice(0, own.length - count).join('/')),
    ...other.slice(1).map((_, count) => join(path, ...other.slice(-1 - count))),
  ];
}

/** The directory around the original has vanished, and `path` is old enough to be that original. */
const mayBeRenamed = (path: string, former: Former): boolean =>
  !fs.existsSync(dirname(former.path)) &&
  (attempt(() => fs.statSync(path).mtimeMs) ?? Infinity) <= Date.parse(former.readAt);
