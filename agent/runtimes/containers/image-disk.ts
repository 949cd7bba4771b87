// The file system on which the engine keeps its images. It is often /var, which may be small, and may also have volumes and the peer's log.

import { existsSync } from 'node:fs';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import { readDiskSpace } from '../../../src/platform/fs/disk-space.ts';
import { formatBytes } from '../../../src/views/text.ts';
import { meansFullDisk, type PullFailure } from './pull-failure.ts';

interface EngineInfo {
  readonly DockerRootDir?: string;
  readonly DriverStatus?: readonly (readonly string[])[] | null;
}

/** The space that stays free: a share of the file system, up to a number of bytes. */
export interface Reserve {
  readonly share: number;
  readonly bytesMax: number;
}

const pollMs = 100;
/** Docker's `data-root` does not move the image store of the system's containerd. */
const containerdRoot = '/var/lib/containerd';

type Download<Failure> = (signal: AbortSignal) => Promise<Failure | undefined>;

export class ImageDisk {
  readonly #engine: Pick<Engine, 'ask'>;
  #info: Promise<EngineInfo | undefined> | undefined;
  #removeSpareImages: (() => Promise<boolean>) | undefined;
  /** How often images have given way. */
  #removals = 0;

  constructor(engine: Pick<Engine, 'ask'>) {
    this.#engine = engine;
  }

  /** Empty while the engine does not respond. It is asked once, because Podman takes a second for that. */
  async directories(): Promise<readonly string[]> {
    this.#info ??= this.#engine.ask<EngineInfo>({ path: '/info' }).catch(() => (this.#info = undefined));
    const { DockerRootDir, DriverStatus } = (await this.#info) ?? {};
    const usesContainerd =
      DriverStatus?.flat().includes('io.containerd.snapshotter.v1') === true && existsSync(containerdRoot);
    return [DockerRootDir ?? [], usesContainerd ? containerdRoot : []].flat();
  }

  /** `removeSpareImages` is called when the disk is nearly full, and resolves with whether it has removed any. */
  onShortage(removeSpareImages: () => Promise<boolean>): void {
    this.#removeSpareImages = removeSpareImages;
  }

  /** Has the spare images removed if the reserve is in use. */
  async makeSpaceFor(reserve: Reserve): Promise<void> {
    if ((await this.#shortage(reserve)) !== undefined) await this.#makeSpace();
  }

  /**
   * Runs a download, which returns why it failed. It is aborted once the reserve is in use. If images give way to it, or to another
   * download meanwhile, it gets a second attempt.
   */
  async keepingFree<Failure extends PullFailure | string>(
    reserve: Reserve,
    signal: AbortSignal,
    download: Download<Failure>,
  ): Promise<Failure | string | undefined> {
    const removals = this.#removals;
    const failure = await this.#attempt(reserve, signal, download);
    if (failure === undefined || signal.aborted) return failure;
    if (meansFullDisk(typeof failure === 'string' ? failure : failure.message)) await this.#makeSpace();
    return this.#removals === removals ? failure : this.#attempt(reserve, signal, download);
  }

  async #makeSpace(): Promise<void> {
    if ((await this.#removeSpareImages?.()) === true) this.#removals += 1;
  }

  async #attempt<Failure>(
    reserve: Reserve,
    signal: AbortSignal,
    download: Download<Failure>,
  ): Promise<Failure | string | undefined> {
    const full = new AbortController();
    const check = async (): Promise<void> => {
      const shortage = await this.#shortage(reserve);
      if (shortage !== undefined) full.abort(shortage);
    };
    await check();
    const timer = setInterval(() => void check(), pollMs);
    try {
      const failure = await download(AbortSignal.any([signal, full.signal]));
      return failure !== undefined && full.signal.aborted ? String(full.signal.reason) : failure;
    } finally {
      clearInterval(timer);
    }
  }

  async #shortage({ share, bytesMax }: Reserve): Promise<string | undefined> {
    for (const directory of await this.directories()) {
      const { freeBytes = 0, sizeBytes = 0 } = (await readDiskSpace(directory).catch(() => undefined)) ?? {};
      const reserved = Math.min(bytesMax, sizeBytes * share);
      if (freeBytes < reserved)
        return `the image does not fit in ${directory}, where ${formatBytes(reserved)} must stay free: free some space, or move the data of the container engine to a larger disk`;
    }
    return undefined;
  }
}
