// Polls resource usage while the screen shows it.
//
// U1. The next request waits for the previous response, and until new samples exist.
// U2. Nothing here throws: a failure becomes an input.

import type { OrionClient } from '../../client/client.ts';
import type { Input } from '../model/messages.ts';
import type { UsageQuery } from '../model/usage.ts';
import { failureText } from './failure-text.ts';

/** The intervals at which current usage and histories get new samples. */
const freshMs = { now: 5_000, history: 10_000 };
/** The query changes with each row while the user scrolls, so it is debounced. */
const settleMs = 150;

const failed = (error: unknown): { readonly error: string } => ({ error: failureText(error) });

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

  #loadNow(): Promise<Input> {
    return this.#client()
      .usage()
      .then(
        (value): Input => ({ kind: 'usage.now', response: { value } }),
        (error: unknown): Input => ({ kind: 'usage.now', response: failed(error) }),
      );
  }

  #loadHistory({ kind, name }: NonNullable<UsageQuery['history']>): Promise<Input> {
    const client = this.#client();
    if (kind === 'Service') {
      return client.serviceUsage(name).then(
        (value): Input => ({ kind: 'usage.service', name, response: { value } }),
        (error: unknown): Input => ({ kind: 'usage.service', name, response: failed(error) }),
      );
    }
    return client.nodeUsage(name).then(
      (value): Input => ({ kind: 'usage.node', name, response: { value } }),
      (error: unknown): Input => ({ kind: 'usage.node', name, response: failed(error) }),
    );
  }
}
