// The data in `volumes/` that is not a live volume (directories.ts has those). It is on the same file system, so that a rename turns
// one into the other, and only the agent can enter it.
//
//   .copies/UID/           the copy of another node's volume
//   .sending/UID/          the copier's index and spool for a volume of this node
//   .staged/UID.ID/data/   complete data that becomes the volume with the next epoch
//   .filling/UID/          the unfinished copy of a conversion (copier/mirror.ts)
//   .kept/ID/              kept.json, data/ and its checksums (copier/seals.ts): from before a rollout or a collapse, or set aside.
//                          Large data is thin, and has no data/ (thin.ts)
//   .scratch/*/            unfinished work and discarded data; emptied when the agent starts
//
// Y1. Staged and kept data appears and disappears with one rename, so what is there is whole.

import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { volumeIdSchema, type VolumeId } from '../../src/model/services/volume-schema.ts';
import { type Kept, type KeptCause, keptSchema } from '../../src/model/volumes/status-schema.ts';
import { fsyncDirectorySync } from '../../src/platform/fs/durable-file.ts';
import { readWhole, writeWhole } from '../files.ts';
import { LeaderClock } from './clocks.ts';
import { entriesIn, markerName, removeAll } from './directories.ts';
import { changedName, dataName, volumesDirectoryOf } from './paths.ts';
import type { PlaceGuard } from './places/guard.ts';

export type Area = 'copies' | 'sending' | 'staged' | 'filling' | 'kept' | 'scratch';

const keptName = 'kept.json';

const extentSchema = z.object({ bytes: z.number(), files: z.number() });

const keptRecordSchema = z.object({
  ...volumeIdSchema.shape,
  ...keptSchema.pick({ reason: true, cause: true, time: true }).shape,
  /** With the reason `rollout`: when that began. */
  rollout: z.iso.datetime().optional(),
  /** With the reason `replaced`, of a volume's own directory: its epoch. */
  epoch: z.int().optional(),
  /** The restore or import that has replaced it. */
  operation: z.string().optional(),
  /** The volume collapsed after this generation. */
  collapse: z.object({ before: extentSchema, after: extentSchema }).optional(),
});

export type KeptRecord = z.infer<typeof keptRecordSchema>;

export type KeptEntry = Kept &
  KeptRecord & {
    readonly isThin: boolean;
    /** It was the directory of the volume, and can become its copy (copier/reuse.ts). */
    readonly isReusable: boolean;
  };

/** A cause goes with the reason `failover`, which release 0.3.0 can show, and never removes. */
export const keptRecordOf = (
  { name, uid }: VolumeId,
  why: KeptCause | 'replaced',
  time: string,
): KeptRecord => ({
  name,
  uid,
  time,
  ...(why === 'replaced' ? { reason: why } : { reason: 'failover', cause: why }),
});

export const keptIdOf = ({ name, reason, cause }: KeptRecord): string =>
  `${name.slice(0, 63)}-${cause ?? reason}-${randomUUID().slice(0, 8)}`;

export function writeKeptRecord(directory: string, record: KeptRecord): void {
  writeWhole(join(directory, keptName), record);
  fs.chmodSync(directory, 0o700);
}

/** Y1, for the copier, which knows only directories. Creates the parent of `to`. */
export function moveDurably(from: string, to: string): void {
  if (fs.mkdirSync(dirname(to), { recursive: true, mode: 0o700 }) !== undefined)
    fsyncDirectorySync(dirname(dirname(to)));
  fs.renameSync(from, to);
  fsyncDirectorySync(dirname(to));
  fsyncDirectorySync(dirname(from));
}

export class VolumeLayout {
  /** Dates kept data and backups. */
  readonly clock = new LeaderClock();
  readonly #root: string;
  readonly #place: PlaceGuard | undefined;

  constructor(agentDirectory: string, place?: PlaceGuard) {
    this.#root = volumesDirectoryOf(agentDirectory);
    this.#place = place;
  }

  /** Without links. Creates nothing. */
  pathOf(area: Area, entry = ''): string {
    return join(fs.existsSync(this.#root) ? fs.realpathSync(this.#root) : this.#root, `.${area}`, entry);
  }

  /** Like {@link pathOf}, but creates the area. Throws if the disk of the volumes is missing. */
  prepare(area: Area, entry = ''): string {
    this.#place?.use();
    if (fs.mkdirSync(this.pathOf(area), { recursive: true, mode: 0o700 }) !== undefined) {
      fsyncDirectorySync(this.#root);
      fsyncDirectorySync(dirname(this.#root));
    }
    return this.pathOf(area, entry);
  }

  entriesOf(area: Area): string[] {
    return this.#place?.obstacle() === undefined ? entriesIn(this.pathOf(area)) : [];
  }

  /** The entry in `staged` for the origin `id` of a volume. */
  stagedEntryOf({ uid }: VolumeId, id: string): string {
    return `${uid}.${encodeURIComponent(id)}`;
  }

  /** Runs `work` with a new, empty directory, and removes what is left of it. */
  async withScratch<Result>(work: (directory: string) => Promise<Result>): Promise<Result> {
    const directory = fs.mkdtempSync(this.prepare('scratch', 'work-'));
    try {
      return await work(directory);
    } finally {
      await removeAll(directory);
    }
  }

  /** Y1. Durable when it returns. */
  move(from: string, area: Area, entry: string): void {
    const to = this.prepare(area, entry);
    fs.renameSync(from, to);
    fsyncDirectorySync(dirname(to));
    fsyncDirectorySync(dirname(from));
  }

  /** Y1. `path` is gone when this returns; the promise is for its files. */
  discard(path: string): Promise<void> {
    if (!fs.existsSync(path)) return Promise.resolve();
    const entry = `discarded-${randomUUID()}`;
    this.move(path, 'scratch', entry);
    return removeAll(this.pathOf('scratch', entry));
  }

  /** Y1. Turns `directory`, which has a durable `data`, into kept data. */
  keep(directory: string, record: KeptRecord): void {
    this.#place?.use();
    writeKeptRecord(directory, record);
    this.move(directory, 'kept', keptIdOf(record));
  }

  /** Newest first. `path` has the files; its parent is the entry to discard. An entry without a valid record is left out. */
  kept(): KeptEntry[] {
    return this.#place?.obstacle() === undefined ? keptIn(this.pathOf('kept')) : [];
  }
}

/** See {@link VolumeLayout.kept}. */
export const keptIn = (area: string): KeptEntry[] =>
  entriesIn(area)
    .flatMap((id) => entryIn(join(area, id)))
    .toSorted((a, b) => b.time.localeCompare(a.time));

function entryIn(directory: string): KeptEntry[] {
  try {
    const record = readWhole(join(directory, keptName), keptRecordSchema);
    if (record === undefined) return [];
    const has = (name: string): boolean => fs.existsSync(join(directory, name));
    const isThin = !has(dataName) && has('saved');
    const path = join(directory, isThin ? changedName : dataName);
    return [
      { ...record, id: basename(directory), path, isThin, isReusable: has(dataName) && has(markerName) },
    ];
  } catch {
    return [];
  }
}
