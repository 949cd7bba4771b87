// The images that builds leave in the engine: base images, and one for each step. They are the cache of the next build.
// A service keeps those of its last successful build and of its last failed one. `PulledImages` ensures that no image of a user
// or of a container is removed. BuildKit keeps its steps as records instead of images.
//
// Cache mounts, and BuildKit's cache before Docker 23, are left to the engine.

import { join } from 'node:path';
import { z } from 'zod';
import type { Engine } from '../../src/platform/engine/engine.ts';
import { readWhole, writeWhole } from '../files.ts';
import { PulledImages } from '../runtimes/containers/pulled-images.ts';
import { CacheRecords } from './buildkit/cache-records.ts';
import { buildLimits } from './limits.ts';

const idsSchema = z.array(z.string());
const cacheSchema = z.object({
  format: z.literal(1),
  /** The most recent first. */
  services: z.array(
    z.object({
      name: z.string(),
      atMs: z.number(),
      bases: idsSchema,
      built: idsSchema,
      failed: idsSchema,
      /** Those of BuildKit, for each of its last builds. */
      records: z.array(idsSchema).default([]),
    }),
  ),
});

/** Podman prints 11 digits of an id. */
export const shortId = (id: string): string => id.replace('sha256:', '').slice(0, 11);

export class LayerCache {
  /** The images that builds have brought to the engine. */
  readonly owned: PulledImages;
  readonly #records: CacheRecords;
  readonly #engine: Engine;
  readonly #path: string;
  #services: z.infer<typeof cacheSchema>['services'];

  constructor(engine: Engine, directory: string) {
    this.owned = new PulledImages(engine, directory);
    this.#records = new CacheRecords(engine, directory);
    this.#engine = engine;
    this.#path = join(directory, 'cache.json');
    this.#services = readWhole(this.#path, cacheSchema)?.services ?? [];
  }

  /** When this node last built `service`, or 0. */
  builtAtMs(service: string): number {
    return this.#services.find(({ name }) => name === service)?.atMs ?? 0;
  }

  /** Whether an earlier build has accepted this base image. */
  isVerified(id: string): boolean {
    return this.#services.some(({ bases }) => bases.includes(id));
  }

  /** Call before a build, and the returned function with the short ids of the images of its steps. */
  async expect(
    name: string,
    bases: string[],
  ): Promise<(used: ReadonlySet<string>, isBuilt: boolean) => Promise<void>> {
    const own = await this.owned.expect();
    const usedRecords = await this.#records.expect();
    return async (used, isBuilt) => {
      const all = await this.#engine.ask<readonly { Id: string }[]>({ path: '/images/json?all=1' });
      const ids = all.map(({ Id }) => Id).filter((id) => used.has(shortId(id)));
      for (const Id of ids) own({ Id });
      const latest = await usedRecords();
      const before = this.#services.find((one) => one.name === name);
      const kept = isBuilt ? { built: ids, failed: [] } : { built: before?.built ?? [], failed: ids };
      const records = [latest, ...(before?.records ?? [])].slice(0, buildLimits.cachedBuildsMax);
      const others = this.#services.filter((one) => one !== before);
      this.#services = [{ name, atMs: Date.now(), bases, records, ...kept }, ...others].slice(
        0,
        buildLimits.cachedServicesMax,
      );
      writeWhole(this.#path, { format: 1, services: this.#services });
    };
  }

  /** Must not run during a build. Throws EngineError or EngineGone. */
  async prune(): Promise<void> {
    this.#services = this.#services.filter(({ atMs }) => Date.now() - atMs < buildLimits.cacheMs);
    await this.#records.keepOnly(new Set(this.#services.flatMap(({ records }) => records.flat())));
    if (this.owned.isEmpty) return;
    const kept = new Set(
      this.#services.flatMap(({ bases, built, failed }) => [...bases, ...built, ...failed]),
    );
    let unused = (await this.owned.list()).map(({ id }) => id).filter((id) => !kept.has(id));
    // Docker removes a parent only after its children.
    while (unused.length > 0) {
      const removed = await this.owned.remove(unused);
      if (removed.length === 0) return;
      unused = unused.filter((id) => !removed.includes(id));
    }
  }
}
