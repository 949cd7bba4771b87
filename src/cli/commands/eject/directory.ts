// The directory that `orion eject` fills. Only its owner can enter it, so the files in it keep the owners and modes that containers expect.

import { chmod, mkdir, readdir, writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { PassThrough, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { OrionClient } from '../../../client/index.ts';
import type { Bind } from '../../../importing/eject/project.ts';
import { isErrno, messageOf, OrionError } from '../../../lib/errors.ts';
import { removeTree } from '../../../platform/fs/remove-tree.ts';
import { bulkTool, tryRun } from '../../../platform/process/run.ts';
import type { Container } from './containers.ts';

export const volumePathOf = (volume: string): string => `./data/${volume}`;

export class EjectDirectory {
  readonly #path: string;
  readonly #client: OrionClient;
  readonly #signal: AbortSignal;

  private constructor(path: string, client: OrionClient, signal: AbortSignal) {
    this.#path = path;
    this.#client = client;
    this.#signal = signal;
  }

  /** Throws `USAGE` unless `path` is new or empty. */
  static async create(path: string, client: OrionClient, signal: AbortSignal): Promise<EjectDirectory> {
    try {
      await mkdir(path, { recursive: true, mode: 0o700 });
    } catch (error) {
      const reason = isErrno(error, 'EEXIST') ? 'it is a file' : messageOf(error);
      throw new OrionError('USAGE', `cannot create the directory ${path}: ${reason}`);
    }
    if ((await readdir(path)).length > 0)
      throw new OrionError('USAGE', `${path} is not empty: name a new directory`);
    await chmod(path, 0o700);
    return new EjectDirectory(path, client, signal);
  }

  /** Copies the file or directory at `target` out of a running container. `place` is unique for each call. */
  async addFile({ replica }: Container, target: string, place: string): Promise<Bind> {
    const { service, index } = replica.spec;
    const parent = `./files/${place}`;
    await this.#unpack(parent, async (archive) => {
      const tunnel = await this.#client.readFiles(service, target, { replica: index });
      await Promise.all([pipeline(tunnel.output, archive, { end: false }), tunnel.ended]);
    });
    return { source: `${parent}/${posix.basename(target)}`, target, readOnly: true };
  }

  async addVolume(name: string): Promise<void> {
    await this.#unpack(volumePathOf(name), (archive, signal) =>
      this.#client.exportVolume(name, archive, { signal }),
    );
  }

  async addText(name: string, text: string): Promise<void> {
    await writeFile(join(this.#path, name), text, { mode: 0o600, flag: 'wx' });
  }

  /** Removes what was added. */
  async clear(): Promise<void> {
    for (const name of ['compose.yaml', 'compose.override.yaml', '.env', 'files', 'data'])
      await removeTree(join(this.#path, name));
  }

  async #unpack(
    relative: string,
    write: (archive: Writable, signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const directory = join(this.#path, relative);
    await mkdir(join(directory, '..'), { recursive: true, mode: 0o700 });
    await mkdir(directory);
    const [archive, failure] = [new PassThrough(), new AbortController()];
    const signal = AbortSignal.any([this.#signal, failure.signal]);
    // With `--ignore-zeros`, tar reads its input to the end, so the writer never waits for a reader that has left.
    const command = [
      'tar',
      '-xpf',
      '-',
      '--same-owner',
      '--numeric-owner',
      '--ignore-zeros',
      '-C',
      directory,
    ];
    const unpacked = tryRun(command, { ...bulkTool, inputStream: archive, signal }).then(({ error }) => {
      if (error !== undefined) throw new OrionError('CONFLICT', `cannot write ${directory}: ${error.reason}`);
    });
    try {
      await Promise.all([unpacked, write(archive, signal).then(() => archive.end())]);
    } finally {
      failure.abort();
      await Promise.allSettled([unpacked]);
    }
  }
}
