// Wraps the disk of the log. It counts written bytes, because writes wear out SD cards and an idle cluster
// must not write. It also retries writes that find the disk full: another program may fill it at any moment,
// which must not stop the peer.
// M1. A write is repeated only if the disk was full, and from its first byte, over the part that was written.
//     A failed sync is never repeated.

import { isOutOfSpace } from '../../platform/fs/reserve.ts';
import type { Disk, DiskFile } from './disk.ts';

export class Meter implements Disk {
  /** Total for all files. */
  bytesWritten = 0;
  /** Of files and of directories; a write through counts as one. */
  syncs = 0;
  /** Called when a write finds no space. Resolves with true to retry, or with false to fail. */
  waitForSpace: () => Promise<boolean>;
  readonly #disk: Disk;

  /** `releaseReserve` serves as `waitForSpace` until that is replaced. */
  constructor(disk: Disk, releaseReserve = (): boolean => false) {
    this.waitForSpace = () => Promise.resolve(releaseReserve());
    this.#disk = disk;
  }

  makeDirectory(path: string): Promise<void> {
    return this.#disk.makeDirectory(path);
  }

  list(directory: string): Promise<readonly string[]> {
    return this.#disk.list(directory);
  }

  openToRead(path: string): Promise<DiskFile | undefined> {
    return this.#disk.openToRead(path);
  }

  async openToWrite(path: string): Promise<DiskFile> {
    const file = await this.#patiently(() => this.#disk.openToWrite(path));
    return this.#metered(file, { isThrough: false });
  }

  async openToWriteThrough(path: string): Promise<DiskFile> {
    const file = await this.#patiently(() => this.#disk.openToWriteThrough(path));
    return this.#metered(file, { isThrough: true });
  }

  unlink(path: string): Promise<void> {
    return this.#disk.unlink(path);
  }

  removeDirectory(path: string): Promise<void> {
    return this.#disk.removeDirectory(path);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from, to);
  }

  syncDirectory(directory: string): Promise<void> {
    this.syncs += 1;
    return this.#disk.syncDirectory(directory);
  }

  freeBytes(directory: string): Promise<number> {
    return this.#disk.freeBytes(directory);
  }

  /** Repeats a write only if the disk was full, once there is space (M1). */
  async #patiently<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (!isOutOfSpace(error) || !(await this.waitForSpace())) throw error;
      }
    }
  }

  #metered(file: DiskFile, { isThrough }: { readonly isThrough: boolean }): DiskFile {
    return {
      size: () => file.size(),
      read: (into, position) => file.read(into, position),
      write: (bytes, position) => {
        this.bytesWritten += bytes.length;
        if (isThrough) this.syncs += 1;
        return this.#patiently(() => file.write(bytes, position));
      },
      datasync: () => {
        this.syncs += 1;
        return file.datasync();
      },
      isInPlace: () => file.isInPlace(),
      close: () => file.close(),
    };
  }
}
