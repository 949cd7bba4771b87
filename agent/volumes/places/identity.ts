// The identity of a place: the file `.place.json` in its directory. Moving the directory with all its files keeps it.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { randomHex } from '../../../src/lib/hash.ts';
import { fsyncDirectorySync } from '../../../src/platform/fs/durable-file.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { type DiskFailure, failureOf, isDiskError, isShortage } from './disk-errors.ts';
import type { PlaceGuard } from './guard.ts';

const identitySchema = z.object({ format: z.literal(1), id: z.string().min(1).max(64) });

export const identityFileOf = (root: string): string => join(root, '.place.json');

export type Found =
  /** `stamp` also changes if a clone of the directory takes its place. */
  | { readonly kind: 'identified'; readonly id: string; readonly stamp: string }
  | { readonly kind: 'anonymous' }
  | { readonly kind: 'unreadable'; readonly failure: DiskFailure };

/** Throws only for a lack of memory or descriptors. */
export function findIdentity(root: string): Found {
  try {
    const { id } = readWhole(identityFileOf(root), identitySchema) ?? {};
    if (id === undefined) return { kind: 'anonymous' };
    const { dev, ino } = fs.statSync(root, { bigint: true });
    return { kind: 'identified', id, stamp: `${id}.${dev}.${ino}` };
  } catch (error) {
    if (isShortage(error)) throw error;
    return isDiskError(error)
      ? { kind: 'unreadable', failure: failureOf(root, error) }
      : { kind: 'anonymous' };
  }
}

export function createIdentity(root: string): void {
  if (fs.mkdirSync(root, { recursive: true, mode: 0o700 }) !== undefined) fsyncDirectorySync(dirname(root));
  writeWhole(identityFileOf(root), { format: 1, id: randomHex(8) });
}

/**
 * For the copier, whose memory describes the directory that it was started on. `stamp`: see `Found`; an agent before 0.4.0 passes none.
 * `onChanged` must end the process.
 */
export function guardOfCopier(root: string, stamp: string | undefined, onChanged: () => never): PlaceGuard {
  const use = (): undefined => {
    if (stamp === undefined) return;
    const found = findIdentity(root);
    if (found.kind !== 'identified' || found.stamp !== stamp) onChanged();
  };
  return { obstacle: use, use };
}
