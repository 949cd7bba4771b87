// `orion cp FROM TO`, where one side is `SERVICE[/INDEX]:PATH`: copies like `cp -r`, or streams a tar file
// with `-`.

import { Option } from 'clipanion';
import { stat } from 'node:fs/promises';
import { basename, dirname, posix, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Tunnel } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { packDirectory, unpackArchive } from '../../../platform/tar/tar.ts';
import { ClientCommand } from '../../orion-command.ts';
import { TransferProgress } from '../../output/transfer-progress.ts';
import { parseReplica, type ReplicaName } from './replica-argument.ts';

interface Place extends ReplicaName {
  readonly path: string;
}

export class CpCommand extends ClientCommand {
  static override paths = [['cp']];
  static override usage = {
    category: 'Inspection',
    description: 'Copy files and directories from or to a replica.',
    details:
      'Relative paths in a replica start at its working directory. While a service is stopped or crashes, its volumes can still be reached. If the target is a directory, the copy is placed inside it. Links that point outside the copied tree are refused. Use - instead of a local path for a tar file on standard input or output. A tar file for a container may have such links, and may be gzipped.',
    examples: [
      ['Copy a directory from replica 0', '$0 cp web/0:uploads ./uploads'],
      ['Copy a file to replica 0', '$0 cp config.json web/0:config.json'],
      ['As a tar file', '$0 cp web:uploads - | gzip > uploads.tar.gz'],
    ] as [string, string][],
  };

  from = Option.String({ name: 'FROM' });
  to = Option.String({ name: 'TO' });

  protected override async run(): Promise<void> {
    const [from, to] = [placeIn(this.from), placeIn(this.to)];
    const { stdout, stderr } = this.context;
    const progress = new TransferProgress('copying', stderr, this.to === '-' ? stdout : undefined);
    try {
      if (from !== undefined && to === undefined) return await this.#read(from, progress);
      if (to !== undefined && from === undefined) return await this.#write(to, progress);
    } finally {
      progress.stop();
    }
    throw new OrionError('USAGE', 'one of FROM and TO is SERVICE:PATH, the other one a local path');
  }

  async #read({ service, replica, path }: Place, progress: TransferProgress): Promise<void> {
    const tunnel = await this.client().readFiles(service, path, { replica });
    progress.count(tunnel.output);
    if (this.to === '-') {
      return withTunnel(tunnel, pipeline(tunnel.output, this.context.stdout, { end: false }));
    }
    const target = resolve(this.to);
    const isInto = await isDirectory(target);
    const directory = isInto ? target : dirname(target);
    if (!(await isDirectory(directory))) {
      tunnel.close();
      throw new OrionError('USAGE', `the directory ${directory} does not exist`);
    }
    const bounds = { bytesMax: limits.copyBytesMax, entriesMax: limits.copyEntriesMax };
    const as = isInto ? undefined : basename(target);
    await withTunnel(tunnel, unpackArchive(tunnel.output, directory, { ...bounds, as }));
  }

  async #write({ service, replica, path }: Place, progress: TransferProgress): Promise<void> {
    const source = this.from === '-' ? undefined : await sourceAt(resolve(this.from));
    const tunnel = await this.client().writeFiles(service, path, { replica });
    await withTunnel(tunnel, this.#send(tunnel, path, source, progress));
  }

  async #send(
    tunnel: Tunnel,
    path: string,
    source: Source | undefined,
    progress: TransferProgress,
  ): Promise<void> {
    let response = '';
    for await (const part of tunnel.output) {
      response = String(part);
      break;
    }
    const isInto = response === 'folder';
    if (source === undefined) {
      if (!isInto)
        throw new OrionError(
          'USAGE',
          `${path} is not a directory in the replica: a tar file needs a directory as its target`,
        );
      return pipeline(progress.count(this.context.stdin), tunnel.input);
    }
    if (!isInto && !source.isDirectory && path.endsWith('/')) {
      throw new OrionError('USAGE', `the directory ${path} does not exist in the replica`);
    }
    const packed = await packDirectory(dirname(source.path), {
      only: { name: basename(source.path), as: isInto ? basename(source.path) : posix.basename(path) },
      isCopy: true,
      entriesMax: limits.copyEntriesMax,
    });
    progress.totalBytes = packed.bytes;
    return pipeline(progress.count(Readable.from(packed.read())), tunnel.input);
  }
}

interface Source {
  readonly path: string;
  readonly isDirectory: boolean;
}

/** Throws USAGE. */
async function sourceAt(path: string): Promise<Source> {
  const stats = await stat(path).catch(() => undefined);
  if (stats === undefined) throw new OrionError('USAGE', `${path} does not exist`);
  if (basename(path) === '') throw new OrionError('USAGE', 'name a directory, not the whole disk');
  return { path, isDirectory: stats.isDirectory() };
}

/** Prefers the replica's error over the local error that it caused. */
async function withTunnel(tunnel: Tunnel, work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    const remoteFailure = tunnel.ended.then(
      () => undefined,
      (remoteError: unknown) => remoteError,
    );
    const remoteError = await Promise.race([
      remoteFailure,
      new Promise((settle) => setImmediate(settle, undefined)),
    ]);
    tunnel.close();
    throw remoteError ?? error;
  }
  await tunnel.ended;
}

/** `web:PATH`, `web/0:PATH`; undefined for a local path, which may begin with `./` to have a colon. */
function placeIn(text: string): Place | undefined {
  const [, name, path = ''] = /^([a-z0-9][^./:]*(?:\/\d+)?):(.*)$/s.exec(text) ?? [];
  return name === undefined ? undefined : { ...parseReplica(name), path: path === '' ? '.' : path };
}

const isDirectory = async (path: string): Promise<boolean> =>
  (await stat(path).catch(() => undefined))?.isDirectory() === true;
