// Measures with `du` the volumes that the copier does not measure, because they have no copy. Callers list
// them with `want`, and read the last results with `of`. It walks one volume at a time, and rarely.
//
// A walk may wake a disk. So none is made while the file system has as many bytes in use as at the last one.

import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';
import { spaceOf } from '../../shares/shares.ts';
import type { VolumeDirectories } from '../directories.ts';

/** A new volume has its first files by then. */
const firstMs = 3_000;
const intervalMs = 60_000;
/** The interval doubles up to this while a volume keeps its size. */
const intervalMsMax = 900_000;
/** The rest after a walk is at least this many times as long as the walk. */
const restPerWalk = 200;

interface Measured {
  readonly name: string;
  dueMs: number;
  sizeBytes?: number;
  last?: { readonly data: string; readonly usedBytes: number | undefined; readonly restMs: number };
}

export class Sizes {
  readonly #directories: VolumeDirectories;
  readonly #onChange: () => void;
  /** By uid. */
  #volumes = new Map<string, Measured>();
  #timer: NodeJS.Timeout | undefined;
  #running: { readonly volume: Measured; readonly stop: AbortController } | undefined;

  constructor(directories: VolumeDirectories, onChange: () => void) {
    this.#directories = directories;
    this.#onChange = onChange;
  }

  want(volumes: readonly VolumeId[]): void {
    const dueMs = performance.now() + firstMs;
    this.#volumes = new Map(volumes.map(({ name, uid }) => [uid, this.#volumes.get(uid) ?? { name, dueMs }]));
    // A walk of a share that hangs must not keep the others waiting.
    if (this.#running && ![...this.#volumes.values()].includes(this.#running.volume))
      this.#running.stop.abort();
    this.#schedule();
  }

  of(uid: string): { readonly sizeBytes?: number } {
    const sizeBytes = this.#volumes.get(uid)?.sizeBytes;
    return sizeBytes === undefined ? {} : { sizeBytes };
  }

  close(): void {
    this.want([]);
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    const [next] = [...this.#volumes.values()].toSorted((a, b) => a.dueMs - b.dueMs);
    if (next === undefined || this.#running !== undefined) return;
    this.#timer = setTimeout(() => void this.#measure(next), Math.max(0, next.dueMs - performance.now()));
  }

  async #measure(volume: Measured): Promise<void> {
    const { stop } = (this.#running = { volume, stop: new AbortController() });
    const { last, sizeBytes } = volume;
    const isSame = last?.usedBytes !== undefined && last.usedBytes === (await usedBytesAt(last.data));
    const restMs = isSame ? intervalMs : await this.#walk(volume, stop.signal).catch(() => intervalMs);
    volume.dueMs = performance.now() + restMs;
    this.#running = undefined;
    this.#schedule();
    if (sizeBytes === undefined || volume.sizeBytes !== sizeBytes) this.#onChange();
  }

  /** Returns the time until the next walk. */
  async #walk(volume: Measured, signal: AbortSignal): Promise<number> {
    const { last } = volume;
    const startMs = performance.now();
    const data = this.#directories.dataOf(volume.name);
    const usedBytes = await usedBytesAt(data);
    // du fails if a file vanishes meanwhile, and still prints the sum.
    const { stdout } = await tryRun(['nice', 'du', '-skx', data], {
      ...bulkTool,
      signal,
    });
    const sizeBytes = Number.parseInt(stdout, 10) * 1_024;
    const restMs =
      last !== undefined && sizeBytes === volume.sizeBytes
        ? Math.min(2 * last.restMs, intervalMsMax)
        : intervalMs;
    if (Number.isInteger(sizeBytes)) Object.assign(volume, { sizeBytes, last: { data, usedBytes, restMs } });
    return Math.min(Math.max(restMs, (performance.now() - startMs) * restPerWalk), 86_400_000);
  }
}

const usedBytesAt = async (path: string): Promise<number | undefined> =>
  (await spaceOf(path).catch(() => undefined))?.usedBytes;
