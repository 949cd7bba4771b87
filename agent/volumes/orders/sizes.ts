// Measures the volumes that the copier does not, because they have no copy yet, or get none. One at a time, and rarely.

import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';
import type { VolumeDirectories } from '../directories.ts';

/** A new volume has its first files by then. */
const firstMs = 3_000;
const intervalMs = 60_000;
/** Measuring takes at most one part in this many of the time. */
const stretch = 200;

interface Measured {
  readonly name: string;
  dueMs: number;
  sizeBytes?: number;
}

export class Sizes {
  readonly #directories: VolumeDirectories;
  readonly #onChange: () => void;
  readonly #closing = new AbortController();
  /** By uid. */
  #volumes = new Map<string, Measured>();
  #timer: NodeJS.Timeout | undefined;
  #isMeasuring = false;

  constructor(directories: VolumeDirectories, onChange: () => void) {
    this.#directories = directories;
    this.#onChange = onChange;
  }

  want(volumes: readonly VolumeId[]): void {
    const dueMs = performance.now() + firstMs;
    this.#volumes = new Map(volumes.map(({ name, uid }) => [uid, this.#volumes.get(uid) ?? { name, dueMs }]));
    this.#schedule();
  }

  of(uid: string): { readonly sizeBytes?: number } {
    const sizeBytes = this.#volumes.get(uid)?.sizeBytes;
    return sizeBytes === undefined ? {} : { sizeBytes };
  }

  close(): void {
    this.#closing.abort();
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    const [next] = [...this.#volumes.values()].toSorted((a, b) => a.dueMs - b.dueMs);
    if (next === undefined || this.#isMeasuring || this.#closing.signal.aborted) return;
    this.#timer = setTimeout(() => void this.#measure(next), Math.max(0, next.dueMs - performance.now()));
  }

  async #measure(volume: Measured): Promise<void> {
    this.#isMeasuring = true;
    const startMs = performance.now();
    const { signal } = this.#closing;
    const du = async (): Promise<string> =>
      // du fails if a file vanishes meanwhile, and still prints the sum.
      (await tryRun(['nice', 'du', '-skx', this.#directories.dataOf(volume.name)], { ...bulkTool, signal }))
        .stdout;
    const kibibytes = Number.parseInt(await du().catch(() => ''), 10);
    if (Number.isInteger(kibibytes)) volume.sizeBytes = kibibytes * 1_024;
    const restMs = Math.max(intervalMs, (performance.now() - startMs) * stretch);
    volume.dueMs = performance.now() + Math.min(restMs, 86_400_000);
    this.#isMeasuring = false;
    this.#onChange();
  }
}
