// Chooses the latest release among the higher tags of a repository.
//
// The highest tag may be a stray: a typing error, or a relic of an earlier numbering. Its image is then much older than that of a lower
// version. A registry may count the reading of a date as a pull, so the leader remembers dates, and a recent image needs no comparison.

import { higherTags } from '../../src/model/services/tag-ranges.ts';
import { type ImageDates, releaseCandidatesMax } from '../../src/protocol/agent/updates.ts';
import { type ManifestInfo, NotInRegistry, type Registry } from './registry.ts';

/** A fix for an earlier release may be this much newer than the latest release. */
const backportMs = 90 * 86_400_000;
/** Reproducible builds have a fixed date from before there were images, such as 1970 or 1980. */
const realDatesFromMs = Date.UTC(2013, 0);
/** How many lower releases an old image is compared with, besides the one that runs. */
const comparisonsMax = 3;

interface Running {
  readonly tag: string;
  readonly digests: readonly string[];
}

export class ReleaseChoice {
  /** The dates that the choice has needed. */
  readonly dates: ImageDates = {};
  /** A tag that it has passed over. */
  stray: string | undefined;
  readonly #registry: Registry;
  readonly #running: Running;
  readonly #range: string | undefined;
  readonly #known: ImageDates;

  constructor(registry: Registry, running: Running, range: string | undefined, known: ImageDates) {
    this.#registry = registry;
    this.#running = running;
    this.#range = range;
    this.#known = known;
  }

  /** Undefined if no release is later than the one that runs. */
  async latest(): Promise<string | undefined> {
    let best: { readonly tag: string; readonly createdMs: number } | undefined;
    let comparisons = 0;
    for (const tag of await this.#candidates()) {
      const createdMs = await this.#dateOf(tag);
      if (createdMs === undefined) continue;
      if (best !== undefined && createdMs - best.createdMs > backportMs) {
        this.stray ??= best.tag;
        best = undefined;
      }
      if (best !== undefined) comparisons++;
      else if (createdMs === 0 || Date.now() - createdMs <= backportMs) return tag;
      else if ((await this.#runningDate()) - createdMs > backportMs) this.stray ??= tag;
      else best = { tag, createdMs };
      if (comparisons === comparisonsMax) break;
    }
    return best?.tag;
  }

  async #candidates(): Promise<readonly string[]> {
    let highest: readonly string[] = [];
    for await (const page of this.#registry.tags())
      highest = higherTags(this.#running.tag, [...highest, ...page], this.#range).slice(
        0,
        releaseCandidatesMax,
      );
    return highest;
  }

  /** The registry may have dropped the image that runs, after its tag has moved on. */
  async #runningDate(): Promise<number> {
    const { tag, digests } = this.#running;
    return (await this.#dateOf(digests[0] ?? tag)) ?? (await this.#dateOf(tag)) ?? 0;
  }

  /** Returns 0 for an image without a real date, and undefined for one that the registry lacks. */
  async #dateOf(reference: string): Promise<number | undefined> {
    try {
      const image = await this.#registry.describe(reference);
      return (this.dates[image.digest] ??= this.#known[image.digest] ?? (await this.#readDate(image)));
    } catch (error) {
      if (error instanceof NotInRegistry) return undefined;
      throw error;
    }
  }

  async #readDate(image: ManifestInfo): Promise<number> {
    // Without a range, the result is only reported. Pulls that start a service are worth more.
    if (this.#range === undefined && this.#registry.isShortOfPulls)
      throw new Error("half of the registry's pull limit is used");
    const createdMs = await this.#registry.createdMs(image);
    return createdMs >= realDatesFromMs ? createdMs : 0;
  }
}
