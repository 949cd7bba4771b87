// Polls the live status of one collection, which watches do not carry. Lists and the problems on the first page show it.
//
// V1. A cluster without such objects gets no request, and the next request waits for the previous response.
// V2. A failed request keeps the last status on the screen. The watch reports outages.

import type { OrionClient } from '../../client/client.ts';
import { collectionOf } from '../../model/kinds.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { Input } from '../model/messages.ts';

const pollMs = 2_000;

export const polledCollections = ['volumes', 'repositories', 'backuptargets'] as const;

type PolledCollection = (typeof polledCollections)[number];

export class StatusFeed {
  readonly #collection: PolledCollection;
  readonly #client: () => OrionClient;
  readonly #onInput: (input: Input) => void;
  readonly #stop: AbortSignal;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isPolling = false;
  /** The watch has reported such an object since the last request began. */
  #hasNews = false;

  constructor(
    collection: PolledCollection,
    client: () => OrionClient,
    onInput: (input: Input) => void,
    stop: AbortSignal,
  ) {
    this.#collection = collection;
    this.#client = client;
    this.#onInput = onInput;
    this.#stop = stop;
    stop.addEventListener('abort', () => clearTimeout(this.#timer), { once: true });
  }

  /** Takes the objects that the watch reports. */
  onObjects(objects: readonly OrionObject[]): void {
    this.#hasNews ||= objects.some(({ kind }) => collectionOf(kind) === this.#collection);
    if (this.#hasNews && !this.#isPolling) void this.#poll();
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    this.#hasNews = false;
    const list = await this.#client()
      .listAll(this.#collection)
      .catch(() => undefined); // V2
    if (this.#stop.aborted) return;
    if (list !== undefined) this.#onInput({ kind: 'live', items: list.items });
    this.#isPolling = list?.items.length !== 0 || this.#hasNews; // V1
    if (this.#isPolling) this.#timer = setTimeout(() => void this.#poll(), pollMs);
  }
}
