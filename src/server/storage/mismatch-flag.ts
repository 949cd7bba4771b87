// The state mismatch flag on disk: a file named `differs` in the directory of the states. While it exists,
// this peer's state is known to differ from the others'.
// B1. Only the existence of the file counts; its text is for operators.
// B2. Moving the directory away also removes the flag. That is how such a peer is repaired
//     (docs/operations/runbook/alerts.md).

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isOutOfSpace } from '../../platform/fs/reserve.ts';
import type { Disk } from './disk.ts';
import { diskFailed, diskFull, onDisk } from './faults.ts';

const fileName = 'differs';
const text =
  'The state in this directory differs from that of the other peers: see docs/operations/runbook/alerts.md.\n';

/** Implements the port in src/server/peer/mismatch-flag.ts. */
export interface OpenMismatchFlag {
  readonly isSet: boolean;
  set(isSet: boolean): Promise<void>;
  /** Waits for writes in progress. */
  close(): Promise<void>;
}

/** `directory`: the existing directory of the states. Throws `DISK_FAILED`. */
export async function openMismatchFlag(place: {
  readonly directory: string;
  readonly disk: Disk;
}): Promise<OpenMismatchFlag> {
  const names = await onDisk(`listing ${place.directory}`, () => place.disk.list(place.directory));
  return new MismatchFlagFile(place.directory, place.disk, names.includes(fileName));
}

/** Reads the flag in a directory that no running peer uses; the directory may be absent. */
export const isMismatchFlagSet = (directory: string): boolean => existsSync(join(directory, fileName));

class MismatchFlagFile implements OpenMismatchFlag {
  readonly #directory: string;
  readonly #disk: Disk;
  #isSet: boolean;
  /** Changes, one after the other. */
  #changes: Promise<void> = Promise.resolve();

  constructor(directory: string, disk: Disk, isSet: boolean) {
    this.#directory = directory;
    this.#disk = disk;
    this.#isSet = isSet;
  }

  get isSet(): boolean {
    return this.#isSet;
  }

  set(isSet: boolean): Promise<void> {
    const changed = this.#changes.then(() => this.#change(isSet));
    this.#changes = changed.catch(() => undefined); // The failure is reported through `changed`.
    return changed;
  }

  close(): Promise<void> {
    return this.#changes;
  }

  async #change(isSet: boolean): Promise<void> {
    if (isSet === this.#isSet) return;
    const path = join(this.#directory, fileName);
    try {
      if (isSet) await this.#write(path);
      else await this.#disk.unlink(path);
      await this.#disk.syncDirectory(this.#directory);
    } catch (error) {
      throw isOutOfSpace(error) ? diskFull(`writing ${path}`, error) : diskFailed(`writing ${path}`, error);
    }
    this.#isSet = isSet;
  }

  async #write(path: string): Promise<void> {
    const file = await this.#disk.openToWrite(path);
    try {
      await file.write(Buffer.from(text), 0);
      await file.datasync();
    } finally {
      await file.close();
    }
  }
}
