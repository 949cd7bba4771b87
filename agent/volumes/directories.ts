// The directories of volumes, in `volumes/` of the agent's directory. Only the agent can change the first two levels.
//
//   NAME/volume.json   the marker, with the uid and the epoch
//   NAME/data/         the files of the services
//   .new.NAME.*/       a volume that is being created
//   .deleted.UID/      one that is being removed
//
// D1. A volume appears with one rename, complete and durable. It disappears with one, too.
// D2. A directory is removed only if its marker has the uid of a deleted volume, or if it is empty and no program has started on it.
// D3. Directories are 0700, until a program that is not root needs the path.
// D4. While the place is missing, it has no volumes, and nothing is created or removed there (places/place.ts).

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import { volumeEpochSchema, type VolumeId } from '../../src/model/services/volume-schema.ts';
import { fsyncDirectorySync } from '../../src/platform/fs/durable-file.ts';
import { bulkTool, run, tryRun } from '../../src/platform/process/run.ts';
import { type VolumeMarker, volumeMarkerSchema } from '../../src/protocol/agent/agent-directory.ts';
import { readWhole, writeWhole } from '../files.ts';
import { dataName, volumesDirectoryOf } from './paths.ts';
import { writeEvenIfFull } from './places/disk-errors.ts';
import type { PlaceGuard } from './places/guard.ts';

export const markerName = 'volume.json';

export class VolumeDirectories {
  readonly #root: string;
  readonly #place: PlaceGuard | undefined;

  constructor(agentDirectory: string, place?: PlaceGuard) {
    this.#root = volumesDirectoryOf(agentDirectory);
    this.#place = place;
  }

  /** D4. Why no volume can be created or removed now. */
  obstacle(): string | undefined {
    return this.#place?.obstacle();
  }

  /** Without links: an operator may have moved `volumes/` to another disk. */
  pathOf(name: string): string {
    return join(fs.existsSync(this.#root) ? fs.realpathSync(this.#root) : this.#root, name);
  }

  dataOf(name: string): string {
    return join(this.pathOf(name), dataName);
  }

  hasData(name: string): boolean {
    return this.obstacle() === undefined && isDirectory(this.dataOf(name));
  }

  /** Throws CONFIG_INVALID if it is damaged. */
  markerOf(name: string): VolumeMarker | undefined {
    if (this.obstacle() !== undefined) return undefined;
    return readWhole(join(this.pathOf(name), markerName), volumeMarkerSchema);
  }

  mark(name: string, marker: VolumeMarker): void {
    this.#place?.use();
    writeEvenIfFull(join(this.pathOf(name), markerName), marker);
  }

  /** Every directory with a valid marker. */
  list(): (VolumeMarker & VolumeId)[] {
    return entriesIn(this.#root).flatMap((name) => {
      const marker = name.startsWith('.') ? undefined : unlessUnreadable(() => this.markerOf(name));
      return marker !== undefined &&
        volumeEpochSchema.safeParse({ name, uid: marker.uid, epoch: marker.epoch }).success
        ? [{ ...marker, name }]
        : [];
    });
  }

  /** D1. Turns `directory`, which has a durable `data`, into the volume, and removes its other files. The name must be free. */
  install(name: string, directory: string, marker: VolumeMarker): void {
    this.#place?.use();
    writeWhole(join(directory, markerName), marker);
    fs.chmodSync(directory, 0o700);
    fs.renameSync(directory, this.pathOf(name));
    fsyncDirectorySync(this.#root);
    fsyncDirectorySync(dirname(directory));
    for (const entry of fs.readdirSync(this.pathOf(name)))
      if (entry !== dataName && entry !== markerName)
        fs.rmSync(join(this.pathOf(name), entry), { recursive: true });
  }

  /** Lets a program that is not root reach the data (D3). */
  openPath(name: string): void {
    fs.chmodSync(this.pathOf(name), 0o711);
  }

  closePath(name: string): void {
    fs.chmodSync(this.pathOf(name), 0o700);
  }

  /** D1. `fill` creates `data` in the directory that it is given, and returns the marker. */
  async create(name: string, fill: (directory: string) => Promise<VolumeMarker>): Promise<void> {
    await this.stage(name, async (staged) => {
      writeWhole(join(staged, markerName), await fill(staged));
      fs.renameSync(staged, this.pathOf(name));
      fsyncDirectorySync(this.#root);
    });
  }

  /** Runs `work` with an empty directory on the file system of the volumes, and removes what is left of it. */
  async stage(name: string, work: (directory: string) => Promise<void>): Promise<void> {
    this.#place?.use();
    if (fs.mkdirSync(this.#root, { recursive: true, mode: 0o700 }) !== undefined)
      fsyncDirectorySync(join(this.#root, '..'));
    await this.#removeStaged(name);
    try {
      this.#place?.use();
      await work(fs.mkdtempSync(this.pathOf(`.new.${name}.`)));
    } finally {
      await this.#removeStaged(name);
    }
  }

  /** D1, D2. Frees the name; {@link purge} removes the files. */
  retire({ name, uid }: VolumeId): void {
    const obstacle = this.obstacle();
    if (obstacle !== undefined) throw new Error(obstacle);
    if (this.markerOf(name)?.uid !== uid) return;
    fs.renameSync(this.pathOf(name), this.pathOf(`.deleted.${uid}`));
    fsyncDirectorySync(this.#root);
  }

  purge({ uid }: VolumeId): Promise<void> {
    return removeAll(this.pathOf(`.deleted.${uid}`));
  }

  async #removeStaged(name: string): Promise<void> {
    for (const entry of fs.readdirSync(this.#root)) {
      if (entry.startsWith(`.new.${name}.`)) await removeAll(this.pathOf(entry));
    }
  }
}

/** What is damaged, or on a disk that fails, counts as missing. So it blocks no other volume, and can fail over. */
export function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (isErrno(error, 'EMFILE', 'ENFILE', 'ENOMEM')) throw error;
    return undefined;
  }
}

export const entriesIn = (path: string): string[] => unlessUnreadable(() => fs.readdirSync(path)) ?? [];

/** False for a link. */
export const isDirectory = (path: string): boolean =>
  fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

export function isEmpty(path: string): boolean {
  const directory = fs.opendirSync(path);
  try {
    return directory.readSync() === null;
  } finally {
    directory.closeSync();
  }
}

/** Unlike fs.rm, rm(1) follows no link that a service puts in the place of a directory meanwhile. */
export async function removeAll(path: string): Promise<void> {
  if (!fs.existsSync(path)) return;
  // Only root can empty a read-only directory. If this fails, rm reports why.
  if (process.getuid?.() !== 0) await tryRun(['chmod', '-R', 'u+rwX', path], bulkTool);
  await run(['rm', '-rf', '--', path], bulkTool);
}
