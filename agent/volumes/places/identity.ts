// Reads and creates the identity of a place: a random id in the file `.place.json` of its directory. It
// distinguishes the right disk from an empty mount point or another disk, and survives a move of the
// directory with all its files.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { isInconclusive } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { findGap, identityName, markBranches, partsOf } from '../../file-systems/branch-marks.ts';
import { syncDirectory } from '../../file-systems/operations.ts';
import { finishRenames } from '../../file-systems/pool-renames.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { type DiskFailure, failureOf, isDiskError } from './disk-errors.ts';
import type { PlaceGuard } from './guard.ts';

const identitySchema = z.object({ format: z.literal(1), id: z.string().min(1).max(64) });

export const identityFileOf = (root: string): string => join(root, identityName);

type Identity =
  /** `stamp` also changes if a clone of the directory takes its place. */
  | { readonly kind: 'identified'; readonly id: string; readonly stamp: string }
  | { readonly kind: 'anonymous' }
  | { readonly kind: 'unreadable'; readonly failure: DiskFailure };

/** `gap`: why its pool does not show exactly the files of the place, such as a missing branch. */
export type Found = Identity & { readonly gap?: string };

/**
 * On a pool, it also marks new branches, and finishes interrupted renames. Throws only an inconclusive error.
 */
export function findIdentity(root: string): Found {
  const found = readIdentity(root);
  const id = found.kind === 'identified' ? found.id : undefined;
  const gap = findGap(root, id);
  if (gap !== undefined) return { ...found, gap };
  if (id === undefined) return found;
  let parts: readonly string[];
  try {
    parts = partsOf(root);
    finishRenames(root, parts);
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return { kind: 'unreadable', failure: failureOf(root, error) };
  }
  try {
    markBranches(root, id, parts);
  } catch {
    // The place has a warning, and the next call tries again.
  }
  return found;
}

function readIdentity(root: string): Identity {
  try {
    const { id } = readWhole(identityFileOf(root), identitySchema) ?? {};
    if (id === undefined) return { kind: 'anonymous' };
    const { dev, ino } = fs.statSync(root, { bigint: true });
    return { kind: 'identified', id, stamp: `${id}.${dev}.${ino}` };
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return isDiskError(error)
      ? { kind: 'unreadable', failure: failureOf(root, error) }
      : { kind: 'anonymous' };
  }
}

export function createIdentity(root: string): void {
  if (fs.mkdirSync(root, { recursive: true, mode: 0o700 }) !== undefined) syncDirectory(dirname(root));
  writeWhole(identityFileOf(root), { format: 1, id: randomHex(8) });
}

/**
 * For the copier, whose memory describes the directory that it was started on. `stamp`: see `Found`.
 * `onChanged` must end the process.
 */
export function guardOfCopier(root: string, stamp: string | undefined, onChanged: () => never): PlaceGuard {
  const use = (): undefined => {
    if (stamp === undefined) return;
    const found = findIdentity(root);
    if (found.kind !== 'identified' || found.stamp !== stamp || found.gap !== undefined) onChanged();
  };
  return { obstacle: use, use };
}
