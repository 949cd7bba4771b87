// The directory that `orion eject` fills. Only its owner can enter it, so the files in it keep the owners and modes that containers expect.

import { createWriteStream } from 'node:fs';
import * as fs from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { PassThrough, type Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isErrno, messageOf, OrionError } from '../../../lib/errors.ts';
import { MiB } from '../../../lib/limits.ts';
import { readDiskSpaceSync } from '../../../platform/fs/disk-space.ts';
import { writeDurably } from '../../../platform/fs/durable-file.ts';
import { removeTree } from '../../../platform/fs/remove-tree.ts';
import { showsSnapshots } from '../../../platform/fs/zfs-snapshots.ts';
import { bulkTool, tryRun } from '../../../platform/process/run.ts';

/** With `--ignore-zeros`, tar reads its input to the end, so the writer never waits for a reader that has left. */
const tarOptions = [
  '--same-permissions',
  '--same-owner',
  '--numeric-owner',
  '--acls',
  '--xattrs',
  '--xattrs-include=*',
  '--xattrs-exclude=security.selinux',
  '--ignore-zeros',
];

/** Other apps may have their data on the same disk. The size of a volume cannot tell in advance: files may be sparse, or compressed. */
const reserve = { bytesMax: 256 * MiB, share: 0.02, everyMs: 100 } as const;

/** Paths in it are relative, and begin with `./`. */
export class EjectDirectory {
  readonly #path: string;
  readonly #signal: AbortSignal;
  /** The names that it has created at its top. */
  readonly #added = new Set<string>();

  private constructor(path: string, signal: AbortSignal) {
    this.#path = path;
    this.#signal = signal;
  }

  /** Throws `USAGE` unless `path` is new or empty. */
  static async create(path: string, signal: AbortSignal): Promise<EjectDirectory> {
    try {
      await fs.mkdir(dirname(resolve(path)), { recursive: true });
      await fs.mkdir(path, { recursive: true, mode: 0o700 });
    } catch (error) {
      const reason = isErrno(error, 'EEXIST') ? 'it is a file' : messageOf(error);
      throw new OrionError('USAGE', `cannot create the directory ${path}: ${reason}`);
    }
    if ((await fs.readdir(path)).some((name) => name !== 'lost+found' && !showsSnapshots(path, name)))
      throw new OrionError('USAGE', `${path} is not empty: name a new directory`);
    await fs.chmod(path, 0o700);
    return new EjectDirectory(await fs.realpath(path), signal);
  }

  pathOf(relative: string): string {
    return join(this.#path, relative);
  }

  /** Creates the directory that contains `relative`, and returns its absolute path. */
  async prepare(relative: string): Promise<string> {
    this.#added.add(relative.split('/')[1] ?? '');
    await fs.mkdir(dirname(this.pathOf(relative)), { recursive: true, mode: 0o700 });
    return this.pathOf(relative);
  }

  async addFile(relative: string, data: string | Buffer, mode = 0o600): Promise<void> {
    const path = await this.prepare(relative);
    await fs.writeFile(path, data, { mode, flag: 'wx' });
    await fs.chmod(path, mode);
  }

  /** Returns false, and adds no file, if `source` is empty. */
  async addStream(relative: string, source: Readable): Promise<boolean> {
    const path = await this.prepare(relative);
    const file = createWriteStream(path, { mode: 0o600, flags: 'wx' });
    await this.#leavingSpace((signal) => pipeline(source, file, { signal }));
    if (file.bytesWritten === 0) await fs.rm(path);
    return file.bytesWritten > 0;
  }

  /** Unpacks the tar file that `write` gives. Without one, the directory stays empty. */
  async addTree(
    relative: string,
    write?: (archive: Writable, signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const directory = await this.prepare(relative);
    await fs.mkdir(directory);
    if (write === undefined) return;
    await this.#leavingSpace(async (outer) => {
      const [archive, failure] = [new PassThrough(), new AbortController()];
      const signal = AbortSignal.any([outer, failure.signal]);
      const command = ['tar', '--extract', '--file=-', ...tarOptions, '--directory', directory];
      const unpacked = tryRun(command, { ...bulkTool, inputStream: archive, signal }).then(({ error }) => {
        if (error !== undefined)
          throw new OrionError('CONFLICT', `cannot write ${directory}: ${error.reason}`);
      });
      try {
        await Promise.all([unpacked, write(archive, signal).then(() => archive.end())]);
      } finally {
        failure.abort();
        await Promise.allSettled([unpacked]);
      }
    });
  }

  /** Throws CONFLICT if `relative` leads through a link. A container can plant one, and the engine would mount its target. */
  async assertNoLink(relative: string): Promise<void> {
    for (let path = this.pathOf(relative); path.length > this.#path.length; path = dirname(path)) {
      if ((await fs.lstat(path).catch(() => undefined))?.isSymbolicLink() === true)
        throw new OrionError(
          'CONFLICT',
          `${path} is mounted, and is a symbolic link: mount its target instead.`,
        );
    }
  }

  /** Adds `files`. compose.yaml appears last, once everything else is on the disk. */
  async complete({ 'compose.yaml': main = '', ...others }: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, text] of Object.entries(others)) await this.addFile(`./${name}`, text);
    const { error } = await tryRun(['sync', '-f', this.#path], { ...bulkTool, signal: this.#signal });
    if (error !== undefined) throw new OrionError('CONFLICT', `cannot write ${this.#path}: ${error.reason}`);
    writeDurably(await this.prepare('./compose.yaml'), main);
  }

  /** Removes what was added, in the reverse order. */
  async clear(): Promise<void> {
    for (const name of [...this.#added].toReversed()) await removeTree(this.pathOf(name));
  }

  /** Ends `work` before the disk is full. */
  async #leavingSpace(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const full = new AbortController();
    const isFull = (): boolean => {
      const { freeBytes, sizeBytes } = readDiskSpaceSync(this.#path);
      return freeBytes < Math.min(reserve.bytesMax, sizeBytes * reserve.share);
    };
    const timer = setInterval(() => isFull() && full.abort(), reserve.everyMs);
    try {
      await work(AbortSignal.any([this.#signal, full.signal]));
    } catch (error) {
      if (!full.signal.aborted && !isFull()) throw error;
      throw new OrionError(
        'DISK_FULL',
        `The disk of ${this.#path} is too full: name a directory on another one.`,
      );
    } finally {
      clearInterval(timer);
    }
  }
}
