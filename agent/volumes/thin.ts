// Tracks the state of *thin* kept data, which works like a reverse incremental backup: an entry has an index
// of all its files, but stores only the content that its node would otherwise have lost. The copier writes
// such entries; these functions say what each one still depends on.
//
//   .kept/ID/kept.json, seal.json, index
//   .kept/ID/saved/      removed files and overwritten blocks (copier/salvage.ts)
//   .kept/ID/changed/    further names of the saved files that are whole, at their paths, for users
//   .kept/ID/bases/      see N2
//   .kept/ID/precopy/    see precopy.ts
//   .kept/ID/detached    present if the entry has all its blocks, and needs no base
//
// N1. The remaining content is in the entry's *base*: the node's copy of the volume. Blocks are found by
//     their hashes, so a base that has changed never gives wrong data. When that copy becomes the volume, the
//     entry is *shared* with it, until it gets its own blocks and is *detached* (copier/detaching.ts).
// N2. A base that is no longer the copy or the volume lists the entries that need it, its *heirs*. It is
//     never removed before them, but moves into the directory of one.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { randomHex } from '../../src/lib/hash.ts';
import { syncDirectory } from '../file-systems/operations.ts';
import { readWhole, writeWhole } from '../files.ts';
import { entriesIn, unlessUnreadable } from './directories.ts';
import { type KeptEntry, keptIn, moveDurably } from './layout.ts';
import { dataName } from './paths.ts';
import { hasCompletePrecopy } from './precopy.ts';

const heirsName = 'heirs.json';

const detachedFileOf = (entry: string): string => join(entry, 'detached');

export const isDetached = (entry: string): boolean => fs.existsSync(detachedFileOf(entry));

/** Call it only once all blocks of the entry are saved durably. */
export const markDetached = (entry: string): void => writeWhole(detachedFileOf(entry), {});

/**
 * This file says that services may have changed the entry's base, on whichever node that is now. Release
 * 0.4.0 writes it, too.
 */
const exposedFileOf = (entry: string): string => join(entry, 'exposed');
/**
 * This file asks for the entry to be detached or moved. Release 0.4.0 does not write it, so an upgrade copies
 * and moves nothing.
 */
const unsettledFileOf = (entry: string): string => join(entry, 'unsettled');

/** Call it before the entry's base is promoted. */
export function markShared(entry: string): void {
  for (const file of [exposedFileOf(entry), unsettledFileOf(entry)]) fs.writeFileSync(file, '');
  syncDirectory(entry);
}

/** Whether it may have lost files to a live volume. */
export const isShared = ({ isThin, path }: KeptEntry): boolean =>
  isThin && fs.existsSync(exposedFileOf(dirname(path))) && !isDetached(dirname(path));

/** Whether the volume's node should detach it, or move it to a holder. */
export const isUnsettled = (entry: KeptEntry): boolean =>
  isShared(entry) && fs.existsSync(unsettledFileOf(dirname(entry.path)));

/** Whether it needs this node's copy or volume (N1). */
export const isDependent = ({ isThin, path }: KeptEntry): boolean =>
  isThin && !isDetached(dirname(path)) && inheritedBaseOf(dirname(path)) === undefined;

/** Whether a promotion of this node's copy would have to save blocks for it. */
export const lacksPrecopy = (entry: KeptEntry): boolean =>
  isDependent(entry) && !isShared(entry) && !hasCompletePrecopy(dirname(entry.path));

/** The warning of a volume that has a shared entry. */
export const sharingWarning = ({ name, uid, id }: KeptEntry): { uid: string; message: string } => ({
  uid,
  message: `the kept data ${id} has had no space of its own, and may lack files that the app has changed: add a holder or free some space, or run \`orion volume forget ${name} ${id}\``,
});

const basesIn = (entry: string): string[] =>
  entriesIn(join(entry, 'bases')).map((name) => join(entry, 'bases', name));

/** The ids of the entries that need `base`, including those that have been removed. */
export const heirsOf = (base: string): readonly string[] =>
  unlessUnreadable(() => readWhole(join(base, heirsName), z.array(z.string()))) ?? [];

/** The directory whose `data` a thin entry has inherited, if any (N2). */
export const inheritedBaseOf = (entry: string): string | undefined =>
  entriesIn(dirname(entry))
    .map((id) => join(dirname(entry), id))
    .flatMap((other) => basesIn(other).concat(other))
    .find((base) => heirsOf(base).includes(basename(entry)) && fs.existsSync(join(base, dataName)));

/** The directories of the thin entries that need this node's copy or volume (N1). `kept`: the area. */
export const dependentsOf = (kept: string, uid: string): string[] =>
  keptIn(kept)
    .filter((entry) => entry.uid === uid && isDependent(entry))
    .map(({ path }) => dirname(path));

/** Records which entries need `base` (N2). `heirs`: their directories. */
export function setHeirs(base: string, heirs: readonly string[]): void {
  if (heirs.length === 0) fs.rmSync(join(base, heirsName), { force: true });
  else
    writeWhole(
      join(base, heirsName),
      heirs.map((heir) => basename(heir)),
    );
}

/**
 * Call it before `directory` is removed. It moves each base in it, or `directory` itself, into an entry that
 * still needs it (N2).
 */
export function passOn(directory: string, kept: string): void {
  for (const base of [...basesIn(directory), directory]) {
    const heir = heirsOf(base)
      .map((id) => join(kept, id))
      .find((entry) => entry !== directory && fs.existsSync(entry));
    if (heir !== undefined && fs.existsSync(join(base, dataName)))
      moveDurably(base, join(heir, 'bases', randomHex(8)));
  }
}
