// Asks each holder for one image at a time. Its memory of what holders have is only a cache: a new leader asks again, and a holder
// that has a pinned image responds without a request to the registry.

import { backoffMs } from '../../lib/backoff.ts';
import type { ResultOf } from '../../protocol/agent/declare.ts';
import type { prefetchImage } from '../../protocol/agent/images.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { View } from '../../server/state/view.ts';
import { prefetchLimits } from './limits.ts';
import { planPrefetches, type Prefetch } from './plan.ts';

interface PrefetchOptions {
  readonly view: View;
  readonly isConnected: (node: string) => boolean;
  /** Resolves with undefined if the agent does not respond. */
  readonly ask: (prefetch: Prefetch) => Promise<ResultOf<typeof prefetchImage> | undefined>;
  /** Called for the first of consecutive failures. */
  readonly onFailure: (prefetch: Prefetch, error: string) => void;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly random: () => number;
  readonly onError: (error: unknown) => void;
}

export class PrefetchController extends LeaderLoop {
  readonly #options: PrefetchOptions;
  /** By key. One without an entry is due. */
  readonly #attempts = new Map<string, { readonly failures: number; readonly dueMs: number }>();
  readonly #busyNodes = new Set<string>();
  /** Undefined since the state has changed, so that no node is asked after it has lost its trust. */
  #plan: readonly Prefetch[] | undefined;
  #planAtMs = 0;

  constructor(options: PrefetchOptions) {
    super(options.onError);
    this.#options = options;
  }

  override stop(): void {
    super.stop();
    this.#plan = undefined;
  }

  onChanges(): void {
    this.#plan = undefined;
  }

  protected next(): undefined {
    const { view, isConnected, nowMs } = this.#options;
    if (view.level < 4 || (this.#plan === undefined && nowMs() < this.#planAtMs)) return;
    for (const one of (this.#plan ??= this.#replan())) {
      const isDue = (this.#attempts.get(one.key)?.dueMs ?? 0) <= nowMs();
      if (!isDue || this.#busyNodes.has(one.node) || !isConnected(one.node)) continue;
      this.#busyNodes.add(one.node);
      void this.attempt(() => this.#ask(one)).finally(() => this.#busyNodes.delete(one.node));
    }
  }

  #replan(): readonly Prefetch[] {
    const { view, nowMs } = this.#options;
    this.#planAtMs = nowMs() + prefetchLimits.planMs;
    const plan = planPrefetches(view);
    const keys = new Set(plan.map(({ key }) => key));
    for (const key of this.#attempts.keys()) if (!keys.has(key)) this.#attempts.delete(key);
    return plan;
  }

  async #ask(prefetch: Prefetch): Promise<void> {
    const { ask, onFailure, nowMs, random } = this.#options;
    const { key } = prefetch;
    const { failures = 0 } = this.#attempts.get(key) ?? {};
    const retryMs = backoffMs(failures, random(), prefetchLimits.retry);
    this.#attempts.set(key, { failures, dueMs: nowMs() + retryMs });
    const result = await ask(prefetch);
    if (result === undefined) return;
    if (result.error === undefined)
      return void this.#attempts.set(key, { failures: 0, dueMs: nowMs() + prefetchLimits.recheckMs });
    this.#attempts.set(key, { failures: failures + 1, dueMs: nowMs() + retryMs });
    if (failures === 0) onFailure(prefetch, result.error);
  }
}
