// The images that this agent pulled. It removes no others.
//
// K1. An image is recorded only if the engine did not have it before the pull. A crash before the record leaves it for good.
// K2. An image that has a tag which the agent did not pull is the user's.
// K3. Nothing is removed by force, so the engine keeps an image that any container uses.

import { join } from 'node:path';
import { fullImageName } from '../../../src/model/services/image-name.ts';
import { type Engine, EngineError } from '../../../src/platform/engine/engine.ts';
import { exactReference } from '../../../src/platform/engine/image-references.ts';
import { pulledImagesSchema } from '../../../src/protocol/agent/agent-directory.ts';
import type { NamedImage } from '../../../src/protocol/agent/replicas.ts';
import { readWhole, writeWhole } from '../../files.ts';

interface ListedImage {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  readonly RepoDigests?: readonly string[] | null;
}

export class PulledImages {
  readonly #engine: Engine;
  readonly #path: string;
  /** The tags that it pulled, by the id of the image. */
  #tags: Readonly<Record<string, readonly string[]>>;
  #removal: Promise<unknown> = Promise.resolve();

  /** Throws CONFIG_INVALID if the record is damaged. */
  constructor(engine: Engine, directory: string) {
    this.#engine = engine;
    this.#path = join(directory, 'pulled-images.json');
    this.#tags = readWhole(this.#path, pulledImagesSchema)?.images ?? {};
  }

  get isEmpty(): boolean {
    return Object.keys(this.#tags).length === 0;
  }

  /** Resolves when no removal is in flight, so that an image which is found afterwards stays. */
  get settled(): Promise<unknown> {
    return this.#removal;
  }

  /** K1. Call before a pull, and the returned function with the image that it brought. Neither fails the pull. */
  async expect(): Promise<(pulled: ListedImage) => void> {
    const before = await this.#all().catch(() => undefined);
    return (pulled) => {
      const known = before?.find(({ Id }) => Id === pulled.Id);
      const own = this.#tags[pulled.Id];
      if (before === undefined || (known !== undefined && own === undefined)) return;
      const added = tagsOf(pulled).filter((tag) => known === undefined || !tagsOf(known).includes(tag));
      if (own !== undefined && added.length === 0) return;
      this.#save({ ...this.#tags, [pulled.Id]: [...new Set([...(own ?? []), ...added])] });
    };
  }

  /** Whether a pull of this agent gave `tag` to the image `id`, and not a user. */
  hasTagged(id: string, tag: string): boolean {
    return this.#tags[id]?.some((one) => isSameTag(one, tag)) === true;
  }

  /** Notes that the image `id` has `tag` now. If the tag returns to another image, a user has moved it. */
  noteTag(id: string, tag: string): void {
    const former = Object.keys(this.#tags).find((other) => other !== id && this.hasTagged(other, tag));
    if (former === undefined) return;
    this.#save({ ...this.#tags, [former]: this.#tags[former]?.filter((one) => !isSameTag(one, tag)) ?? [] });
  }

  /** Those that it may remove. Throws EngineError or EngineGone. */
  async list(): Promise<readonly NamedImage[]> {
    return (await this.#removable()).map((image) => ({
      id: image.Id,
      names: [...tagsOf(image), ...(image.RepoDigests ?? [])].map(fullImageName),
    }));
  }

  /** Returns the ids of those that are gone. Throws EngineError or EngineGone. */
  remove(ids: readonly string[]): Promise<readonly string[]> {
    const removal = this.#removal.then(() => this.#remove(ids));
    this.#removal = removal.catch(() => {});
    return removal;
  }

  async #remove(ids: readonly string[]): Promise<readonly string[]> {
    const removed: string[] = [];
    for (const image of (await this.#removable()).filter(({ Id }) => ids.includes(Id))) {
      try {
        // Without force, engines remove an image by its id only if it has at most one tag.
        const tags = tagsOf(image).flatMap((tag) => exactReference(tag) ?? []);
        for (const name of [...tags.slice(1), image.Id])
          await this.#engine.perform({
            method: 'DELETE',
            path: `/images/${encodeURIComponent(name)}?noprune=1`,
          });
        removed.push(image.Id);
      } catch (error) {
        if (!(error instanceof EngineError)) throw error; // K3
      }
    }
    this.#forget(removed);
    return removed;
  }

  /** K2. Forgets the images that were removed by hand: if they return, the user has pulled them. */
  async #removable(): Promise<readonly ListedImage[]> {
    const recorded = Object.keys(this.#tags);
    const all = await this.#all();
    this.#forget(recorded.filter((id) => !all.some(({ Id }) => Id === id)));
    const isOwn = (image: ListedImage): boolean =>
      image.Id in this.#tags && tagsOf(image).every((tag) => this.#tags[image.Id]?.includes(tag));
    // Podman lists an image once for each repository.
    return [...new Map(all.filter(isOwn).map((image) => [image.Id, image])).values()];
  }

  #all(): Promise<readonly ListedImage[]> {
    return this.#engine.ask<readonly ListedImage[]>({ path: '/images/json?all=1' });
  }

  #forget(ids: readonly string[]): void {
    if (ids.length > 0)
      this.#save(Object.fromEntries(Object.entries(this.#tags).filter(([id]) => !ids.includes(id))));
  }

  #save(images: Readonly<Record<string, readonly string[]>>): void {
    this.#tags = images;
    try {
      writeWhole(this.#path, { format: 1, images });
    } catch {
      // The disk is full. The next change saves this one, too.
    }
  }
}

const isSameTag = (one: string, other: string): boolean => fullImageName(one) === fullImageName(other);

/** Docker lists `<none>:<none>` for none, and Podman also lists the digests that it pulled by. */
const tagsOf = ({ RepoTags }: ListedImage): readonly string[] =>
  (RepoTags ?? []).filter((tag) => !/[<@]/.test(tag));
