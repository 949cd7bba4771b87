// Locates and moves all data in `volumes/` that is not a live volume (directories.ts has those). Each kind of
// data has an *area*, a hidden directory that only the agent can enter. The areas are on the file system of
// the volumes, so that a rename turns one kind into another. Each named disk has the same areas
// (places/sites.ts).
//
//   .copies/UID/           the copy of another node's volume
//   .copies.notes/         the times and verifications of all copies; not on named disks (copier/notes.ts)
//   .sending/UID/          the copier's index and spool for a volume of this node
//   .staged/UID.ID/data/   complete data that becomes the volume with the next epoch
//   .filling/UID/          the unfinished copy of a conversion (copier/resumable-copy.ts)
//   .devices/UID/          the image of a synchronous volume (devices/record.ts)
//   .kept/ID/              kept.json, data/ and its checksums (copier/seals.ts): from before a rollout or a collapse, or set aside.
//                          Large data is thin, and has no data/ (thin.ts). The restore of a path keeps only part/ (files/restore.ts)
//   .versions/ID           the record of a version that has run on some data (versions/store.ts)
//   .scratch/*/            unfinished work and discarded data; emptied when the agent starts
//
// Y1. Staged and kept data appears and disappears with one rename, so what is there is whole.

import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { isInconclusive } from '../../src/lib/errors.ts';
import { volumeIdSchema, type VolumeId } from '../../src/model/services/volume-schema.ts';
import { type Kept, type KeptCause, keptSchema } from '../../src/model/volumes/status-schema.ts';
import { versionIdSchema } from '../../src/model/volumes/version-schema.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import { rename, syncDirectory } from '../file-systems/operations.ts';
import { readWhole, writeWhole } from '../files.ts';
import { LeaderClock } from './clocks.ts';
import { entriesIn, isEmpty, unlessUnreadable } from './directories.ts';
import { changedName, dataName, markerName, partName, sealName } from './paths.ts';
import type { PlaceGuard } from './places/guard.ts';
import { type Disks, type Site, Sites } from './places/sites.ts';
import { versionLabelIn, VersionStore } from './versions/store.ts';

export type Area = 'copies' | 'sending' | 'staged' | 'filling' | 'devices' | 'kept' | 'scratch';

const keptName = 'kept.json';

const extentSchema = z.object({ bytes: z.number(), files: z.number() });

export const keptRecordSchema = z.object({
  ...volumeIdSchema.shape,
  ...keptSchema.pick({ reason: true, cause: true, time: true, only: true }).shape,
  /** With the reason `rollout`: when that began. */
  rollout: z.iso.datetime().optional(),
  /**
   * With the reason `rollout`: `keepBeforeRollout` does not count it, and it stays for a week
   * (history/retention.ts).
   */
  isExpiring: z.literal(true).optional(),
  /** With the reason `replaced`, of a volume's own directory: its epoch. */
  epoch: z.int().optional(),
  /** With the reason `rollout`, on a holder: the epoch of its generation. */
  copyEpoch: z.int().optional(),
  /** The restore or import that has replaced it. */
  operation: z.string().optional(),
  /** The id of the version that has run on it. */
  version: versionIdSchema.optional(),
  /** The volume collapsed after this generation. */
  collapse: z.object({ before: extentSchema, after: extentSchema }).optional(),
});

export type KeptRecord = z.infer<typeof keptRecordSchema>;

export type KeptEntry = Kept &
  KeptRecord & {
    readonly isThin: boolean;
    /**
     * It was the directory of the volume, and can become its copy (copier/reuse.ts). An entry of 0.3.0 has no
     * seal, and stays whole.
     */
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

/** Without a `version`, the record gets that of the label in `directory`. */
export function writeKeptRecord(directory: string, record: KeptRecord): void {
  writeWhole(join(directory, keptName), { ...record, version: record.version ?? versionLabelIn(directory) });
  fs.chmodSync(directory, 0o700);
}

/** Starts the last week of an entry from before a rollout. */
export const markExpiring = (entry: KeptEntry): void =>
  writeKeptRecord(dirname(entry.path), { ...keptRecordSchema.parse(entry), isExpiring: true });

/** Renames durably (Y1), and creates the parent of `to`. For the copier, which has no `VolumeLayout`. */
export function moveDurably(from: string, to: string): void {
  if (fs.mkdirSync(dirname(to), { recursive: true, mode: 0o700 }) !== undefined)
    syncDirectory(dirname(dirname(to)));
  rename(from, to);
  syncDirectory(dirname(to));
  syncDirectory(dirname(from));
}

export class VolumeLayout {
  /** Dates kept data and backups. */
  readonly clock = new LeaderClock();
  readonly agentDirectory: string;
  readonly sites: Sites;
  readonly versions: VersionStore;

  constructor(agentDirectory: string, place?: PlaceGuard, disks?: Disks) {
    this.agentDirectory = agentDirectory;
    this.sites = new Sites(agentDirectory, place, disks);
    this.versions = new VersionStore(this.sites.own);
  }

  /**
   * The path of an entry, with links resolved. Creates nothing. By default, it is on the disk that has the
   * entry or would get it.
   */
  pathOf(area: Area, entry = '', site = this.#siteOf(area, entry)): string {
    return join(site.root, `.${area}`, entry);
  }

  /** Like {@link pathOf}, but creates the area. Throws if its disk is missing. */
  prepare(area: Area, entry = '', site = this.#siteOf(area, entry)): string {
    for (const one of new Set([this.sites.own, site])) one.use();
    if (fs.mkdirSync(this.pathOf(area, '', site), { recursive: true, mode: 0o700 }) !== undefined) {
      syncDirectory(site.root);
      syncDirectory(dirname(site.root));
    }
    return this.pathOf(area, entry, site);
  }

  /** The area on each disk that is there. */
  areasOf(area: Area): string[] {
    return this.sites.present().map((site) => this.pathOf(area, '', site));
  }

  entriesOf(area: Area): string[] {
    return [...new Set(this.areasOf(area).flatMap(entriesIn))];
  }

  /** The area of kept data on the disk of `path`. */
  keptNextTo(path: string): string {
    return this.pathOf('kept', '', this.sites.around(path));
  }

  /** The entry in `staged` for the origin `id` of a volume. */
  stagedEntryOf({ uid }: VolumeId, id: string): string {
    return `${uid}.${encodeURIComponent(id)}`;
  }

  /** Runs `work` with a new, empty directory, and removes what is left of it. */
  async withScratch<Result>(work: (directory: string) => Promise<Result>, site?: Site): Promise<Result> {
    const directory = fs.mkdtempSync(this.prepare('scratch', 'work-', site));
    try {
      return await work(directory);
    } finally {
      // Its content has often been moved into place, and then needs no process for its removal.
      unlessUnreadable(() => isEmpty(directory) && fs.rmdirSync(directory));
      await removeTree(directory);
    }
  }

  /** Like {@link withScratch}, for local copies: {@link localCopyIn} is on the disk of each volume. */
  withScratchFor<Result>(
    [first, ...rest]: readonly VolumeId[],
    work: (directory: string) => Promise<Result>,
  ): Promise<Result> {
    if (first === undefined) return this.withScratch(work);
    const site = this.sites.ofName(first.name);
    if (site.disk === undefined) return this.withScratchFor(rest, work);
    return this.withScratchFor(rest, (directory) =>
      this.withScratch((other) => {
        fs.mkdirSync(join(other, first.uid), 0o700);
        fs.symlinkSync(join(other, first.uid), join(directory, first.uid));
        return work(directory);
      }, site),
    );
  }

  /** Renames `from` into an area on the same disk, durably (Y1). */
  move(from: string, area: Area, entry: string): void {
    const to = this.prepare(area, entry, this.sites.around(from));
    rename(from, to);
    syncDirectory(dirname(to));
    syncDirectory(dirname(from));
  }

  /**
   * Removes `path`. It is gone when this returns (Y1), and the promise resolves when its files are deleted.
   */
  discard(path: string): Promise<void> {
    if (!fs.existsSync(path)) return Promise.resolve();
    const entry = `discarded-${randomUUID()}`;
    this.move(path, 'scratch', entry);
    return removeTree(this.pathOf('scratch', entry)).then(() => {});
  }

  /** Turns `directory`, which has a durable `data`, into kept data (Y1). */
  keep(directory: string, record: KeptRecord): void {
    this.sites.around(directory).use();
    writeKeptRecord(directory, record);
    this.move(directory, 'kept', keptIdOf(record));
  }

  /**
   * Lists the kept data, newest first. `path` has the files; its parent is the entry to discard. An entry
   * without a valid record is left out.
   */
  kept(): KeptEntry[] {
    return this.areasOf('kept')
      .flatMap(keptIn)
      .toSorted((a, b) => b.time.localeCompare(a.time));
  }

  #siteOf(area: Area, entry: string): Site {
    const { sites } = this;
    if (entry === '') return sites.own;
    if (area === 'copies') return sites.ofCopy(entry);
    if (area === 'sending') return sites.ofVolume(entry);
    const found = sites.having(join(`.${area}`, entry));
    return (
      found ?? (area === 'staged' || area === 'filling' ? sites.forNew(entry.replace(/\..*/, '')) : sites.own)
    );
  }
}

/** The directory for a volume's copy, in one of {@link VolumeLayout.withScratchFor}. Without links. */
export function localCopyIn(directory: string, uid: string): string {
  const path = join(directory, uid);
  return fs.existsSync(path) ? fs.realpathSync(path) : path;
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
    const path = join(directory, isThin ? changedName : record.only === undefined ? dataName : partName);
    return [
      {
        ...record,
        id: basename(directory),
        path,
        isThin,
        isReusable: [dataName, markerName, sealName].every(has),
      },
    ];
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return [];
  }
}
