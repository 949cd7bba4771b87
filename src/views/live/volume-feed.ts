// Polls the live status of volumes, which watches do not carry. Lists and the problems on the first page show it.
//
// V1. A cluster without volumes gets no request, and the next request waits for the previous response.
// V2. A failed request keeps the last status on the screen. The watch reports outages.

import type { OrionClient } from '../../client/client.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { Input } from '../model/messages.ts';

const pollMs = 2_000;

export class VolumeFeed {
  readonly #client: () => OrionClient;
  readonly #onInput: (input: Input) => void;
  readonly #stop: AbortSignal;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isPolling = false;
  /** The watch has reported a volume since the last request began. */
  #hasNews = false;

  constructor(client: () => OrionClient, onInput: (input: Input) => void, stop: AbortSignal) {
    this.#client = client;
    this.#onInput = onInput;
    this.#stop = stop;
    stop.addEventListener('abort', () => clearTimeout(this.#timer), { once: true });
  }

  /** Takes the objects that the watch reports. */
  onObjects(objects: readonly OrionObject[]): void {
    this.#hasNews ||= objects.some(({ kind }) => kind === 'Volume');
    if (this.#hasNews && !this.#isPolling) void this.#poll();
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    this.#hasNews = false;
    const list = await this.#client()
      .listAll('volumes')
      .catch(() => undefined); // V2
    if (this.#stop.aborted) return;
    if (list !== undefined) this.#onInput({ kind: 'volumes', items: list.items });
    this.#isPolling = list?.items.length !== 0 || this.#hasNews; // V1
    if (this.#isPolling) this.#timer = setTimeout(() => void this.#poll(), pollMs);
  }
}
