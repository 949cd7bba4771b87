// The backups on a peer's disk. A file appears only when it is verified and durable, and leaves the log its disk space.

import { createReadStream, existsSync, statSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Backup } from '../../model/objects.ts';
import { mebibytes } from '../../model/quantity.ts';
import { batched, saveBackupFile } from '../../platform/fs/backup-file.ts';
import { readDiskSpace } from '../../platform/fs/disk-space.ts';
import { archiveLimits } from '../archives/limits.ts';
import { PacedWrites } from '../archives/paced-writes.ts';
import { overSizeLimit, stateBackupLimits } from './limits.ts';

export class BackupFiles {
  readonly #directory: string;
  readonly #writes: PacedWrites;
  readonly #reserveBytes: number;

  /** The default reserve leaves room for new archives, too. */
  constructor(directory: string, clock: Clock, reserveBytes = 2 * archiveLimits.archiveFreeBytesMin) {
    this.#directory = directory;
    this.#writes = new PacedWrites(clock);
    this.#reserveBytes = reserveBytes;
  }

  /** Undefined if this peer lacks the backup. */
  read(backup: Backup): AsyncIterable<Uint8Array> | undefined {
    const path = this.#pathOf(backup);
    return existsSync(path) ? createReadStream(path) : undefined;
  }

  /** Keeps the file if it exists. Calls must not overlap. `young`: the names of the backups that must stay. */
  async store(
    backup: Backup,
    content: AsyncIterable<Uint8Array>,
    young: ReadonlySet<string> = new Set(),
  ): Promise<{ location: string; bytes: number }> {
    const location = this.#pathOf(backup);
    await fs.mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await this.#remove((await fs.readdir(this.#directory)).filter((name) => name.endsWith('.partial')));
    if (!existsSync(location)) {
      const pieces = batched(content, archiveLimits.archiveWriteBytesMin);
      await saveBackupFile(location, pieces, (file, piece) =>
        this.#writes.run(() => this.#append(file, piece)),
      );
    }
    await this.#prune(backup.spec.reason, young);
    return { location, bytes: (await fs.stat(location)).size };
  }

  async #append(file: fs.FileHandle, piece: Uint8Array): Promise<void> {
    const { freeBytes } = await readDiskSpace(this.#directory);
    if (freeBytes - piece.length < this.#reserveBytes)
      throw new Error(
        `it would leave less than ${mebibytes(this.#reserveBytes)} free in ${this.#directory}: free some space`,
      );
    await file.writeFile(piece);
    await file.datasync();
  }

  async #prune(reason: Backup['spec']['reason'], young: ReadonlySet<string>): Promise<void> {
    const form = new RegExp(`^${reason}-\\d+-(\\d+)\\.backup$`);
    const indexOf = (name: string): number => Number(form.exec(name)?.[1]);
    const names = (await fs.readdir(this.#directory)).filter((name) => form.test(name));
    names.sort((a, b) => indexOf(b) - indexOf(a));
    const surplus = names.splice(stateBackupLimits.keep[reason]);
    surplus.push(...overSizeLimit(names, (name) => statSync(join(this.#directory, name)).size));
    await this.#remove(surplus.filter((name) => !young.has(basename(name, '.backup'))));
  }

  async #remove(names: readonly string[]): Promise<void> {
    for (const name of names) await fs.rm(join(this.#directory, name));
  }

  #pathOf({ metadata }: Backup): string {
    return join(this.#directory, `${metadata.name}.backup`);
  }
}
