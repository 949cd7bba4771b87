// The disk of a guest: a file in memory, with a write cache that a power cut loses (../machines/uml-drive.c).

import * as fs from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import { run } from '../machines/machine.ts';

export const fileSystems = ['ext4', 'xfs', 'btrfs'] as const;
export type FileSystem = (typeof fileSystems)[number];

const formatters: Readonly<Record<FileSystem, string>> = {
  ext4: 'mke2fs -q -t ext4 -m 0',
  xfs: 'mkfs.xfs -q',
  btrfs: 'mkfs.btrfs -q',
};

export class Drive {
  readonly file: string;
  /** Not 0: a random half of the cached blocks survives a power cut. */
  seed = 0;
  readonly #library: string;

  /** `home` begins the paths of its other files. */
  constructor(name: string, home: string) {
    this.file = `/dev/shm/${name}.img`;
    this.#library = `${home}.so`;
  }

  /** For `env`. A program that gets these first takes back the writes that the last kernel had not flushed. */
  get variables(): readonly string[] {
    return [`LD_PRELOAD=${this.#library}`, `DRIVE=${this.file}`, `DRIVE_SEED=${this.seed}`];
  }

  get hasCachedWrites(): boolean {
    return fs.statSync(`${this.file}.undo`).size > 0;
  }

  /** Only a flush with a delay shows. */
  get isFlushing(): boolean {
    return fs.existsSync(`${this.file}.flushing`);
  }

  /** With `directory` as `orion`. */
  async create(fileSystem: FileSystem, directory: string): Promise<void> {
    const source = join(projectRoot, 'test/machines/uml-drive.c');
    await run('cc', ['-O2', '-shared', '-fPIC', '-Wl,-z,now', '-o', this.#library, source]);
    await run('sh', [
      '-ec',
      `rm -f "$1"*; truncate -s 3G "$1"; ${formatters[fileSystem]} "$1"`,
      'sh',
      this.file,
    ]);
    fs.writeFileSync(`${this.file}.delay`, '');
    await this.#mounted('cp -a --sparse=always "$2" "$1/orion"', directory);
  }

  /** While its guest is off: replaces `directory` with `orion`. */
  async save(directory: string): Promise<void> {
    await run('env', [...this.variables, 'true']);
    await this.#mounted('rm -r "$2"; cp -a --sparse=always "$1/orion" "$2"', directory);
  }

  /** From the next flush on. Reads and writes wait meanwhile. */
  delayFlushes(milliseconds: number): void {
    fs.writeFileSync(`${this.file}.delay`, String(milliseconds).padStart(8), { flag: 'r+' });
  }

  #mounted(script: string, directory: string): Promise<string> {
    const lines = `mount --mkdir -o loop "$3" "$1"; trap 'umount "$1"' EXIT; ${script}`;
    return run('sh', ['-ec', lines, 'sh', `${directory}.disk`, directory, this.file]);
  }
}
