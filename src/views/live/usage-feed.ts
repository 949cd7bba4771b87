// Polls resource usage while the screen shows it.
//
// U1. The next request waits for the previous response, and until new samples exist.
// U2. Nothing here throws: a failure becomes an input.

import type { OrionClient } from '../../client/client.ts';
import type { Input } from '../model/messages.ts';
import type { UsageQuery } from '../model/usage.ts';
import { fetched } from './failure-text.ts';

/** The intervals at which current usage and histories get new samples. */
const freshMs = { now: 5_000, history: 10_000 };
/** The query changes with each row while the user scrolls, so it is debounced. */
const settleMs = 150;

export class UsageFeed {
  readonly #client: () => OrionClient;
  readonly #onInput: (input: Input) => void;
  #queries = new AbortController();

  constructor(client: () => OrionClient, onInput: (input: Input) => void) {
    this.#client = client;
    this.#onInput = onInput;
  }

  /** Replaces the previous query. */
  query({ now, history }: UsageQuery): void {
    this.stop();
    this.#queries = new AbortController();
    if (now) this.#repeat(() => this.#loadNow(), freshMs.now);
    if (history !== undefined) this.#repeat(() => this.#loadHistory(history), freshMs.history);
  }

  stop(): void {
    this.#queries.abort();
  }

  /** Sends each request `everyMs` after the previous response (U1). */
  #repeat(ask: () => Promise<Input>, everyMs: number): void {
    const { signal } = this.#queries;
    let timer: NodeJS.Timeout | undefined;
    const next = async (): Promise<void> => {
      const input = await ask();
      if (signal.aborted) return;
      this.#onInput(input);
      timer = setTimeout(() => void next(), everyMs);
    };
    timer = setTimeout(() => void next(), settleMs);
    signal.addEventListener('abort', () => clearTimeout(timer), { once: true });
  }

  async #loadNow(): Promise<Input> {
    return { kind: 'usage.now', response: await fetched(this.#client().usage()) };
  }

  async #loadHistory({ kind, name }: NonNullable<UsageQuery['history']>): Promise<Input> {
    return kind === 'Service'
      ? { kind: 'usage.service', name, response: await fetched(this.#client().serviceUsage(name)) }
      : { kind: 'usage.node', name, response: await fetched(this.#client().nodeUsage(name)) };
  }
}
