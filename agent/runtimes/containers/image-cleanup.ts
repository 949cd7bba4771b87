// Removes the pulled images that the cluster no longer needs. Only the leader knows the kept revisions, so the agent asks it: soon after
// its replicas have changed, and now and then. An agent that has pulled nothing has no timer.

import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { AgentUp } from '../../../src/protocol/agent/agent.ts';
import { askedImagesMax } from '../../../src/protocol/agent/replicas.ts';
import type { Lifecycle } from '../../lifecycle.ts';
import type { AgentTiming } from '../../timing.ts';
import type { PulledImages } from './pulled-images.ts';

export interface ImageCleanupOptions {
  readonly images: PulledImages;
  readonly timing: AgentTiming['imageCleanup'];
  readonly send: (message: Extract<AgentUp, { type: 'images.ask' }>) => void;
  readonly log: Log;
}

export class ImageCleanup implements Lifecycle {
  readonly #options: ImageCleanupOptions;
  #next: { readonly timer: NodeJS.Timeout; readonly delayMs: number } | undefined;
  #isClosed = false;

  constructor(options: ImageCleanupOptions) {
    this.#options = options;
  }

  onAssignments(): void {
    this.#askAfter(this.#options.timing.soonMs);
  }

  onUnused(ids: readonly string[]): void {
    const { images, log } = this.#options;
    images.remove(ids).then(
      (removed) => removed.length > 0 && log({ images: removed }, 'removed unused images'),
      (error: unknown) => log({ error: messageOf(error) }, 'failed to remove unused images'),
    );
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#next?.timer);
  }

  #askAfter(delayMs: number): void {
    if (this.#isClosed || this.#options.images.isEmpty || (this.#next?.delayMs ?? Infinity) <= delayMs)
      return;
    clearTimeout(this.#next?.timer);
    this.#next = { timer: setTimeout(() => void this.#ask(), delayMs), delayMs };
  }

  async #ask(): Promise<void> {
    const { images, timing, send } = this.#options;
    this.#next = undefined;
    const all = await images.list().catch(() => []); // The engine is down.
    for (let at = 0; at < all.length; at += askedImagesMax)
      send({ type: 'images.ask', images: all.slice(at, at + askedImagesMax) });
    this.#askAfter(timing.everyMs);
  }
}
