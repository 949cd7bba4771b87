// Removes the pulled images that the cluster no longer needs. Only the leader knows the kept revisions, so the agent asks it: soon after
// its replicas have changed, and now and then. An agent that has pulled nothing has no timer.

import { messageOf } from '../../src/lib/errors.ts';
import { askedImagesMax } from '../../src/protocol/agent/replicas.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { PulledImages } from '../runtimes/containers/pulled-images.ts';

export class ImageCleanup implements Lifecycle {
  readonly #host: ModuleHost;
  readonly #images: PulledImages;
  #next: { readonly timer: NodeJS.Timeout; readonly delayMs: number } | undefined;
  #isClosed = false;

  constructor(host: ModuleHost) {
    this.#host = host;
    this.#images = host.runtimes.container.pulledImages;
    host.on('images.unused', ({ ids }) => this.#remove(ids));
  }

  onAssignments(): void {
    this.#askAfter(this.#host.timing.imageCleanup.soonMs);
  }

  /** A standby may never get a replica. */
  onPrefetch(): void {
    this.#askAfter(this.#host.timing.imageCleanup.everyMs);
  }

  #remove(ids: readonly string[]): void {
    const { log } = this.#host;
    this.#images.remove(ids).then(
      (removed) => removed.length > 0 && log({ images: removed }, 'removed unused images'),
      (error: unknown) => log({ error: messageOf(error) }, 'failed to remove unused images'),
    );
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#next?.timer);
  }

  #askAfter(delayMs: number): void {
    if (this.#isClosed || this.#images.isEmpty || (this.#next?.delayMs ?? Infinity) <= delayMs) return;
    clearTimeout(this.#next?.timer);
    this.#next = { timer: setTimeout(() => void this.#ask(), delayMs), delayMs };
  }

  async #ask(): Promise<void> {
    const { timing, send } = this.#host;
    this.#next = undefined;
    const all = await this.#images.list().catch(() => []); // The engine is down.
    for (let at = 0; at < all.length; at += askedImagesMax)
      send({ type: 'images.ask', images: all.slice(at, at + askedImagesMax) });
    this.#askAfter(timing.imageCleanup.everyMs);
  }
}
