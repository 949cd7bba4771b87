// Keeps the restrictions of the user's role current. They follow from objects, so only a change of those causes a request.

import type { OrionClient } from '../../client/client.ts';
import { pause } from '../../client/pause.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { Input } from '../model/messages.ts';

/** Between two requests: at least `minMs`, and `factor` times as long as the last one took. */
const rest = { minMs: 1_000, factor: 5 };

const irrelevant = new Set(['Event', 'Node', 'Alert', 'ModelUsage']);

export class RestrictionFeed {
  readonly #client: () => OrionClient;
  readonly #onInput: (input: Input) => void;
  readonly #stop: AbortSignal;
  #hasNews = true;
  #isAsking = false;
  #isAdmin = false;

  constructor(client: () => OrionClient, onInput: (input: Input) => void, stop: AbortSignal) {
    this.#client = client;
    this.#onInput = onInput;
    this.#stop = stop;
  }

  /** Takes the objects that the watch reports. */
  onObjects(objects: readonly OrionObject[]): void {
    this.#hasNews ||= objects.some(({ kind }) => !irrelevant.has(kind));
    if (!this.#isAsking) void this.#ask();
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    while (this.#hasNews && !this.#isAdmin && !this.#stop.aborted) {
      this.#hasNews = false;
      const startMs = performance.now();
      // The previous release lacks the route, and the watch reports outages.
      const response = await this.#client()
        .restrictions()
        .catch(() => undefined);
      if (this.#stop.aborted) return;
      this.#onInput({ kind: 'restrictions', response });
      this.#isAdmin = response?.role === 'admin';
      if (!this.#isAdmin)
        await pause(Math.max(rest.minMs, rest.factor * (performance.now() - startMs)), this.#stop);
    }
    this.#isAsking = false;
  }
}
