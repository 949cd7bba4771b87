// The directory of named files. It is the only record of them, so an operator may delete a file at any time.
//
// S1. `DIGEST` was verified and synced before it got that name. Its modification time is that of its last use.
// S2. `DIGEST.part` only grows or is unlinked, so other nodes can read it while it is written.
// S3. The parts of a split model also have symbolic links, which are removed with them.

import * as fs from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

export interface StoredFile {
  readonly sha256: string;
  readonly isPartial: boolean;
  readonly bytes: number;
  readonly usedMs: number;
}

export class FileStore {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  pathOf(sha256: string): string {
    return join(this.directory, sha256);
  }

  partOf(sha256: string): string {
    return `${this.pathOf(sha256)}.part`;
  }

  has(sha256: string): boolean {
    return fs.existsSync(this.pathOf(sha256));
  }

  /** Least recently used first. */
  list(): readonly StoredFile[] {
    const names = fs.existsSync(this.directory) ? fs.readdirSync(this.directory) : [];
    const files = names.flatMap((name) => {
      const [, sha256, suffix] = /^([0-9a-f]{64})(\.part)?$/.exec(name) ?? [];
      const stats = fs.statSync(join(this.directory, name), { throwIfNoEntry: false });
      if (sha256 === undefined || stats === undefined) return [];
      return { sha256, isPartial: suffix !== undefined, bytes: stats.size, usedMs: stats.mtimeMs };
    });
    return files.toSorted((a, b) => a.usedMs - b.usedMs);
  }

  touch(sha256: string): void {
    if (this.has(sha256)) fs.utimesSync(this.pathOf(sha256), new Date(), new Date());
  }

  /** Makes `entry` another name of the file, unless it is one already. */
  link(entry: string, sha256: string): void {
    const path = join(this.directory, entry);
    if (fs.lstatSync(path, { throwIfNoEntry: false }) === undefined) fs.symlinkSync(sha256, path);
  }

  async remove({ sha256, isPartial }: Pick<StoredFile, 'sha256' | 'isPartial'>): Promise<void> {
    await rm(isPartial ? this.partOf(sha256) : this.pathOf(sha256), { force: true });
    if (isPartial) return;
    for (const entry of fs.readdirSync(this.directory, { withFileTypes: true })) {
      const path = join(this.directory, entry.name);
      if (entry.isSymbolicLink() && fs.readlinkSync(path) === sha256) fs.rmSync(path); // S3
    }
  }
}
