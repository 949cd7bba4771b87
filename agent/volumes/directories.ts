// Creates, finds and removes the directories of live volumes. They are in `volumes/` of the agent's
// directory, or on a named disk; layout.ts has all other data. Only the agent can change the first two
// levels.
//
//   NAME/volume.json   the marker, with the uid and the epoch
//   NAME/version       the id of the version that has run on it (versions/store.ts)
//   NAME/data/         the files of the services
//   .new.NAME.*/       a volume that is being created
//   .deleted.UID/      one that is being removed
//
// D1. A volume appears with one rename, complete and durable. It disappears with one, too.
// D2. A directory is removed only if its marker has the uid of a deleted volume, or if it is empty and no
//     program has started on it.
// D3. Directories are 0700, until a program that is not root needs the path.
// D4. While the place is missing, it has no volumes, and nothing is created or removed there
//     (places/place.ts).

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isInconclusive } from '../../src/lib/errors.ts';
import { volumeEpochSchema, type VolumeId } from '../../src/model/services/volume-schema.ts';
import { type LeftMounts, removeTree, removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { showsSnapshots } from '../../src/platform/fs/zfs-snapshots.ts';
import { type VolumeMarker, volumeMarkerSchema } from '../../src/protocol/agent/agent-directory.ts';
import { rename, syncDirectory, writeFile } from '../file-systems/operations.ts';
import { readWhole, writeWhole } from '../files.ts';
import { hangs, hangsAt, sharesAround, sharesWithin, silenceOf } from '../shares/shares.ts';
import {
  dataName,
  doubtName,
  linkedDirectoryOf,
  markerName,
  onDeviceName,
  versionLabelName,
} from './paths.ts';
import { writeEvenIfFull } from './places/disk-errors.ts';
import type { PlaceGuard } from './places/guard.ts';
import { type Disks, type Site, Sites } from './places/sites.ts';

export class VolumeDirectories {
  readonly #sites: Sites;

  constructor(agentDirectory: string, place?: PlaceGuard, disks?: Disks) {
    this.#sites = new Sites(agentDirectory, place, disks);
  }

  /** Returns why no volume can be created or removed now, or not the one with this name (D4). */
  obstacle(name?: string): string | undefined {
    const ofAll = this.#sites.own.obstacle();
    if (ofAll !== undefined || name === undefined) return ofAll;
    const site = this.#sites.ofName(name);
    const hung = [join(site.root, name), join(site.root, name, dataName)].find(hangsAt);
    return (site.disk === undefined ? undefined : site.obstacle()) ?? (hung && silenceOf(hung));
  }

  /** The mount points of the shares that have files of the volume. */
  sharesOf(name: string): string[] {
    const path = this.pathOf(name);
    return [...new Set([...sharesAround(path), ...sharesWithin(path)])];
  }

  /** The volume's directory, with links resolved. */
  pathOf(name: string): string {
    return join(this.#sites.ofName(name).root, name);
  }

  dataOf(name: string): string {
    return join(this.pathOf(name), dataName);
  }

  hasData(name: string): boolean {
    return this.obstacle(name) === undefined && isDirectory(this.dataOf(name));
  }

  /** Whether `data` is only the mount point for the files of a synchronous volume. */
  isOnDevice(name: string): boolean {
    const path = this.pathOf(name);
    return !hangs(path) && fs.existsSync(join(path, onDeviceName));
  }

  /** Throws CONFIG_INVALID if it is damaged. */
  markerOf(name: string): VolumeMarker | undefined {
    if (this.obstacle(name) !== undefined) return undefined;
    return readWhole(join(this.pathOf(name), markerName), volumeMarkerSchema);
  }

  mark(name: string, marker: VolumeMarker): void {
    this.#sites.ofName(name).use();
    writeEvenIfFull(join(this.pathOf(name), markerName), marker);
  }

  /** Every directory with a valid marker. */
  list(): (VolumeMarker & VolumeId)[] {
    const names = new Set(this.#sites.present().flatMap(({ root }) => entriesIn(root)));
    return [...names].flatMap((name) => {
      const marker = name.startsWith('.') ? undefined : unlessUnreadable(() => this.markerOf(name));
      return marker !== undefined &&
        volumeEpochSchema.safeParse({ name, uid: marker.uid, epoch: marker.epoch }).success
        ? [{ ...marker, name }]
        : [];
    });
  }

  /**
   * Turns `directory`, which has a durable `data`, into the volume, and removes its other files (D1). The
   * name must be free.
   */
  install(name: string, directory: string, marker: VolumeMarker): void {
    this.#sites.ofName(name).use();
    const doubt = join(directory, doubtName);
    if (fs.existsSync(doubt)) writeFile(doubt, String(marker.epoch)); // L2 of places/lost-branches.ts
    writeWhole(join(directory, markerName), marker);
    fs.chmodSync(directory, 0o700);
    this.#moveIn(name, directory);
    syncDirectory(dirname(directory));
    for (const entry of fs.readdirSync(this.pathOf(name)))
      if (![dataName, doubtName, markerName, onDeviceName, versionLabelName].includes(entry))
        removeTreeSync(join(this.pathOf(name), entry));
  }

  /** Creates, corrects or removes the link to a volume on a named disk (S2 of places/sites.ts). */
  link(name: string): void {
    const { own } = this.#sites;
    const site = this.#sites.ofName(name);
    const [link, target] = [join(own.root, name), linkedDirectoryOf(own.root, name)];
    if (site === own ? target === undefined || fs.existsSync(link) : target === join(site.root, name)) return;
    own.use();
    if (target !== undefined) fs.unlinkSync(link);
    if (site !== own) fs.symlinkSync(join(site.root, name), link);
    syncDirectory(own.root);
  }

  /** Lets a program that is not root reach the data (D3). */
  openPath(name: string): void {
    ensureMode(this.pathOf(name), 0o711);
  }

  closePath(name: string): void {
    fs.chmodSync(this.pathOf(name), 0o700);
  }

  /**
   * Creates a volume atomically (D1). `fill` creates `data` in the directory that it is given, and returns
   * the marker.
   */
  async create(
    name: string,
    fill: (directory: string) => Promise<VolumeMarker>,
    disk?: string,
  ): Promise<void> {
    const work = async (staged: string): Promise<void> => {
      writeWhole(join(staged, markerName), await fill(staged));
      this.#moveIn(name, staged);
    };
    await this.stage(name, work, this.#sites.named(disk));
  }

  /** Runs `work` with an empty directory on the file system of the volume, and removes what is left of it. */
  async stage(
    name: string,
    work: (directory: string) => Promise<void>,
    site = this.#sites.ofName(name),
  ): Promise<void> {
    site.use();
    if (fs.mkdirSync(site.root, { recursive: true, mode: 0o700 }) !== undefined)
      syncDirectory(dirname(site.root));
    await this.#removeStaged(name, site);
    try {
      site.use();
      await work(fs.mkdtempSync(join(site.root, `.new.${name}.`)));
    } finally {
      await this.#removeStaged(name, site);
    }
  }

  /**
   * Renames the directory of a deleted volume, which frees its name (D1, D2). {@link purge} removes the
   * files.
   */
  retire({ name, uid }: VolumeId): void {
    const obstacle = this.obstacle(name);
    if (obstacle !== undefined) throw new Error(obstacle);
    if (this.markerOf(name)?.uid !== uid) return;
    const { root } = this.#sites.ofName(name);
    rename(join(root, name), join(root, `.deleted.${uid}`));
    syncDirectory(root);
    this.link(name);
  }

  async purge({ uid }: VolumeId): Promise<LeftMounts> {
    const left: string[] = [];
    for (const { root } of this.#sites.present())
      left.push(...(await removeTree(join(root, `.deleted.${uid}`))));
    return left;
  }

  #moveIn(name: string, directory: string): void {
    const { root } = this.#sites.around(directory);
    this.link(name); // One may be left from an earlier directory.
    rename(directory, join(root, name));
    syncDirectory(root);
    this.link(name);
  }

  async #removeStaged(name: string, { root }: Site): Promise<void> {
    for (const entry of fs.readdirSync(root)) {
      if (entry.startsWith(`.new.${name}.`)) await removeTree(join(root, entry));
    }
  }
}

/**
 * Returns undefined if `read` throws, unless the error is inconclusive. Data that is damaged or on a failing
 * disk thus counts as missing, so it blocks no other volume, and can fail over.
 */
export function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return undefined;
  }
}

export const entriesIn = (path: string): string[] => unlessUnreadable(() => fs.readdirSync(path)) ?? [];

/** False for a link. */
export const isDirectory = (path: string): boolean =>
  fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** `ignored`: the name of an entry that does not count. */
export function isEmpty(path: string, ignored?: string): boolean {
  const directory = fs.opendirSync(path);
  try {
    for (let entry = directory.readSync(); entry !== null; entry = directory.readSync())
      if (entry.name !== ignored && !showsSnapshots(path, entry.name)) return false;
    return true;
  } finally {
    directory.closeSync();
  }
}

/** Sets the mode only if it differs: even a chmod that changes nothing is a write, which wakes the disk. */
export function ensureMode(path: string, mode: number): void {
  if ((fs.statSync(path).mode & 0o7777) !== mode) fs.chmodSync(path, mode);
}
