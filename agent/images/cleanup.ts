// Removes the pulled images that the cluster no longer needs. Only the leader knows the kept revisions, so the agent asks it: soon after
// its replicas have changed, and now and then. An agent that has pulled nothing has no timer.
//
// When the disk is nearly full, the agent also asks for the spare images of earlier revisions (src/features/prefetch/control/spare-images.ts).
//
// The disk is nearly full if a new image does not fit, or if less than a quarter of it and less than 20 GiB is free.

import { messageOf } from '../../src/lib/errors.ts';
import type { ImageId } from '../../src/model/services/image-pin.ts';
import { isSameImage } from '../../src/model/services/same-image.ts';
import { askedImagesMax, type NamedImage } from '../../src/protocol/agent/replicas.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { ImageDisk, Reserve } from '../runtimes/containers/image-disk.ts';
import type { PulledImages } from '../runtimes/containers/pulled-images.ts';

/** It is larger than the reserves of downloads, so that spare images are usually gone before one is aborted. */
const spareReserve: Reserve = { share: 0.25, bytesMax: 20 * 1024 ** 3 };
const responseMs = 10_000;

export interface CleanupNeeds {
  /** The images that data on this node needs. The leader is not asked about them. */
  readonly keptImages: () => readonly ImageId[];
}

export class ImageCleanup implements Lifecycle {
  readonly #host: ModuleHost;
  readonly #needs: CleanupNeeds;
  readonly #images: PulledImages;
  readonly #disk: ImageDisk;
  #next: { readonly timer: NodeJS.Timeout; readonly delayMs: number } | undefined;
  /** By id: the questions for spare images that await their response. */
  readonly #questions = new Map<number, (ids: readonly string[]) => void>();
  #lastId = 0;
  #isClosed = false;

  constructor(host: ModuleHost, needs: CleanupNeeds) {
    this.#host = host;
    this.#needs = needs;
    this.#images = host.runtimes.container.pulledImages;
    this.#disk = host.runtimes.container.imageDisk;
    host.on('images.unused', ({ ids }) => void this.#remove(ids));
    host.on('images.spare', ({ id, ids }) => this.#questions.get(id)?.(ids));
    this.#disk.onShortage(() => this.#removeSpare());
  }

  onAssignments(): void {
    this.#askAfter(this.#host.timing.imageCleanup.soonMs);
  }

  /** A standby may never get a replica. */
  onPrefetch(): void {
    this.#askAfter(this.#host.timing.imageCleanup.everyMs);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#next?.timer);
    for (const settle of this.#questions.values()) settle([]);
  }

  #askAfter(delayMs: number): void {
    if (this.#isClosed || this.#images.isEmpty || (this.#next?.delayMs ?? Infinity) <= delayMs) return;
    clearTimeout(this.#next?.timer);
    this.#next = { timer: setTimeout(() => void this.#ask(), delayMs), delayMs };
  }

  async #ask(): Promise<void> {
    const { timing, send } = this.#host;
    this.#next = undefined;
    for (const images of await this.#batches()) send({ type: 'images.ask', images });
    this.#askAfter(timing.imageCleanup.everyMs);
    await this.#disk.makeSpaceFor(spareReserve);
  }

  /** Resolves with whether any image is gone. Without a leader, none is. */
  async #removeSpare(): Promise<boolean> {
    const results = await Promise.all(
      (await this.#batches()).map((images) => this.#removeSpareAmong(images)),
    );
    return results.includes(true);
  }

  #removeSpareAmong(images: NamedImage[]): Promise<boolean> {
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      const timer = setTimeout(() => settle([]), responseMs);
      // The removal is queued before the leader's next message, which may need one of these images again.
      const settle = (ids: readonly string[]): void => {
        clearTimeout(timer);
        this.#questions.delete(id);
        resolve(ids.length > 0 && this.#remove(ids));
      };
      this.#questions.set(id, settle);
      if (!this.#host.send({ type: 'images.askSpare', id, images })) settle([]);
    });
  }

  /** Those about which the leader is asked. */
  async #candidates(): Promise<readonly NamedImage[]> {
    const pulled = await this.#images.list();
    const kept = this.#needs.keptImages();
    return pulled.filter(({ id, names }) => !kept.some((one) => isSameImage(one, { id, digests: names })));
  }

  async #batches(): Promise<readonly NamedImage[][]> {
    const all = await this.#candidates().catch(() => []); // The engine is down, or the disk of the volumes hangs.
    return Array.from({ length: Math.ceil(all.length / askedImagesMax) }, (_, at) =>
      all.slice(at * askedImagesMax, (at + 1) * askedImagesMax),
    );
  }

  /** Resolves with whether any is gone. */
  async #remove(ids: readonly string[]): Promise<boolean> {
    const { log } = this.#host;
    try {
      const removed = await this.#images.remove(ids);
      if (removed.length > 0) log({ images: removed }, 'removed unused images');
      return removed.length > 0;
    } catch (error) {
      log({ error: messageOf(error) }, 'failed to remove unused images');
      return false;
    }
  }
}
