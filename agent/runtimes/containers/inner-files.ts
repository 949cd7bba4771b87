// Files in a container, as tar files: `orion cp`.

import { Readable } from 'node:stream';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { limits } from '../../../src/lib/limits.ts';
import { type Engine, isStatus } from '../../../src/platform/engine/engine.ts';
import { filteredArchive } from '../../../src/platform/tar/entry-filter.ts';
import { agentLimits } from '../../limits.ts';
import { placeInContainer } from './container-body.ts';

/** Go's mode bit for a directory. */
const directoryBit = 2 ** 31;

export class InnerFiles {
  readonly #engine: Engine;
  readonly #container: string;

  constructor(engine: Engine, container: string) {
    this.#engine = engine;
    this.#container = container;
  }

  async isFolder(path: string): Promise<boolean> {
    try {
      const response = await this.#engine.open({ method: 'HEAD', path: await this.#archiveOf(path) });
      response.resume();
      const facts = Buffer.from(
        String(response.headers['x-docker-container-path-stat']),
        'base64',
      ).toString();
      const { mode } = JSON.parse(facts) as { readonly mode: number };
      return Math.floor(mode / directoryBit) % 2 === 1;
    } catch (error) {
      if (isStatus(error, 404)) return false;
      throw error;
    }
  }

  /** Throws NOT_FOUND. */
  async read(path: string): Promise<Readable> {
    try {
      return await this.#engine.open({ path: await this.#archiveOf(path) });
    } catch (error) {
      throw isStatus(error, 404) ? notFound(path) : error;
    }
  }

  /** The engine unpacks as root, also into mounts. Throws NOT_FOUND, and like `filteredArchive`; files before the error may remain. */
  async write(path: string, tar: Readable): Promise<void> {
    try {
      const route = await this.#archiveOf(path);
      const bounds = { bytesMax: limits.copyBytesMax, entriesMax: limits.copyEntriesMax };
      const data = Readable.from(filteredArchive(tar, bounds), { objectMode: false });
      // The request would only report a lost connection.
      const refusal = new Promise<never>((_resolve, reject) => {
        data.once('error', (error) => {
          if (isOrionError(error)) reject(error);
        });
      });
      const headers = { 'content-type': 'application/x-tar' };
      const timeoutMs = agentLimits.imageAnswerMs;
      await Promise.race([
        refusal,
        this.#engine.perform({ method: 'PUT', path: route, data, headers, timeoutMs }),
      ]);
    } catch (error) {
      throw isStatus(error, 404) ? notFound(path) : error;
    }
  }

  async #archiveOf(path: string): Promise<string> {
    const { Config } = await this.#engine.ask<{ readonly Config: { readonly WorkingDir?: string } }>({
      path: `/containers/${this.#container}/json`,
    });
    const place = placeInContainer(Config.WorkingDir ?? '/', path);
    return `/containers/${this.#container}/archive?path=${encodeURIComponent(place)}`;
  }
}

const notFound = (path: string): OrionError =>
  new OrionError('NOT_FOUND', `${path} does not exist in the container.`);
