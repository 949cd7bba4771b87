// The records that builds add to BuildKit's cache. By default, Docker removes none before 28.2, and later only as the disk fills.
//
// BuildKit does not say which build a record belongs to. So one counts as orion's if it appeared during a build, and as used by a build
// if it was used meanwhile. At worst, a `docker build` that ran at the same time loses its cache.

import { join } from 'node:path';
import { z } from 'zod';
import { type Engine, hasCurrentBuildKit } from '../../../src/platform/engine/engine.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { buildLimits } from '../limits.ts';

interface CacheRecord {
  readonly ID: string;
  readonly Type: string;
  readonly InUse: boolean;
  readonly UsageCount: number;
}

const ownedSchema = z.object({ format: z.literal(1), ids: z.array(z.string()), prunedAtMs: z.number() });

export class CacheRecords {
  readonly #engine: Engine;
  readonly #path: string;
  #owned: ReadonlySet<string>;
  #prunedAtMs: number;

  constructor(engine: Engine, directory: string) {
    this.#engine = engine;
    this.#path = join(directory, 'cache-records.json');
    const saved = readWhole(this.#path, ownedSchema);
    this.#owned = new Set(saved?.ids);
    this.#prunedAtMs = saved?.prunedAtMs ?? Date.now();
  }

  /** Call before a build, and the returned function after it, for the ids of the records that it has used. */
  async expect(): Promise<() => Promise<string[]>> {
    const before = new Map((await this.#list()).map(({ ID, UsageCount }) => [ID, UsageCount]));
    return async () => {
      const used = (await this.#list())
        .filter(({ ID, InUse, UsageCount }) => InUse || before.get(ID) !== UsageCount)
        .map(({ ID }) => ID);
      this.#save(new Set([...this.#owned, ...used.filter((id) => !before.has(id))]));
      return used;
    };
  }

  /** Removes the others. BuildKit keeps a record on which another one builds. */
  async keepOnly(kept: ReadonlySet<string>): Promise<void> {
    const unused = [...this.#owned].filter((id) => !kept.has(id)).slice(-buildLimits.prunedRecordsMax);
    if (unused.length === 0 || !(await this.#mayPrune())) return;
    const filters = encodeURIComponent(JSON.stringify({ id: [unused.join('|')] }));
    const path = `/build/prune?all=1&filters=${filters}`;
    await this.#engine.perform({ method: 'POST', path, timeoutMs: buildLimits.cacheRequestMs });
    this.#prunedAtMs = Date.now();
    this.#save(new Set((await this.#list()).map(({ ID }) => ID).filter((id) => this.#owned.has(id))));
  }

  /** With containerd's image store, BuildKit also forgets the steps that it keeps when it removes any record. So that must be rare. */
  async #mayPrune(): Promise<boolean> {
    if (!hasCurrentBuildKit(await this.#engine.kind())) return false;
    const { DriverStatus } = await this.#engine.ask<{ readonly DriverStatus?: readonly string[][] | null }>({
      path: '/info',
    });
    const usesContainerd = (DriverStatus ?? []).flat().includes('io.containerd.snapshotter.v1');
    return !usesContainerd || Date.now() - this.#prunedAtMs >= buildLimits.containerdPruneMs;
  }

  /** Without cache mounts, which a build uses only when their step runs again. */
  async #list(): Promise<readonly CacheRecord[]> {
    if (!hasCurrentBuildKit(await this.#engine.kind())) return [];
    const { BuildCache } = await this.#engine.ask<{ readonly BuildCache?: readonly CacheRecord[] | null }>({
      path: '/system/df?type=build-cache',
      timeoutMs: buildLimits.cacheRequestMs,
    });
    return (BuildCache ?? []).filter(({ Type }) => Type !== 'exec.cachemount');
  }

  /** `ids` has either gained or lost some. */
  #save(ids: ReadonlySet<string>): void {
    if (ids.size === this.#owned.size) return;
    this.#owned = ids;
    writeWhole(this.#path, { format: 1, ids: [...ids], prunedAtMs: this.#prunedAtMs });
  }
}
