// A registry, and the image store of one machine's engine. The agent's own `Images` decides what to pull from it, and what to run.

import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ImageFacts } from '../../../agent/runtimes/containers/image-defaults.ts';
import { Images } from '../../../agent/runtimes/containers/images.ts';
import { EngineError, type EngineRequest } from '../../../src/platform/engine/engine.ts';
import type { Version } from '../../life/app.ts';

const pullMs = 1_500;

export interface Image {
  readonly id: string;
  readonly repository: string;
  readonly digest: string;
  readonly version: Version;
}

const sha256 = (text: string): string => `sha256:${createHash('sha256').update(text).digest('hex')}`;

/** The images by each of their references: `REPOSITORY:TAG` and `REPOSITORY@DIGEST`. */
export type Registry = Map<string, Image>;

export function push(registry: Registry, repository: string, tag: string, version: Version): void {
  const [id, digest] = [sha256(`${repository} ${version.number}`), sha256(`${repository}@${version.number}`)];
  const image = { id, repository, digest, version };
  registry.set(`${repository}:${tag}`, image).set(`${repository}@${digest}`, image);
}

export class SimEngine {
  readonly images: Images;
  readonly #registry: Registry;
  /** By reference and by id. */
  readonly #stored = new Map<string, Image>();

  constructor(registry: Registry) {
    this.#registry = registry;
    // Only the agent pulls here, so no user has moved a tag.
    const pulled = {
      settled: Promise.resolve(),
      expect: async () => () => {},
      hasTagged: () => true,
      noteTag: () => {},
    };
    const parts = [this, undefined, pulled, undefined] as unknown as ConstructorParameters<typeof Images>;
    this.images = new Images(...parts);
  }

  imageOf({ Id }: ImageFacts): Image | undefined {
    return this.#stored.get(Id);
  }

  readonly isPodman = async (): Promise<boolean> => false;

  async ask({ path }: EngineRequest): Promise<ImageFacts | object> {
    if (path === '/info') return {};
    const image = this.#stored.get(decodeURIComponent(/^\/images\/(.+)\/json$/.exec(path)?.[1] ?? ''));
    if (image === undefined) throw new EngineError(404, 'no such image');
    const names = [...this.#stored].flatMap(([name, one]) =>
      one === image && name !== image.id ? name : [],
    );
    return {
      Id: image.id,
      RepoTags: names.filter((name) => !name.includes('@')),
      RepoDigests: names.filter((name) => name.includes('@')),
      Architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    };
  }

  /** Pulls. As in Docker, a pull by digest moves no tag. */
  async open({ path }: EngineRequest): Promise<Readable> {
    const query = new URLSearchParams(path.split('?')[1]);
    const tag = query.get('tag') ?? '';
    const reference = `${query.get('fromImage')}${tag.startsWith('sha256:') ? '@' : ':'}${tag}`;
    const image = this.#registry.get(reference);
    if (image === undefined) throw new EngineError(404, 'manifest unknown');
    await sleep(pullMs);
    for (const name of [reference, image.id, `${image.repository}@${image.digest}`])
      this.#stored.set(name, image);
    return Readable.from([]);
  }
}
