// Asks each standby for one image at a time, and records the results that differ from the state. It asks again in each new session of
// the agent, and now and then. A node that has a pinned image responds without a request to the registry.

import { backoffMs } from '../../lib/backoff.ts';
import { prefetchOn } from '../../model/services/prefetched.ts';
import type { ResultOf } from '../../protocol/agent/declare.ts';
import type { prefetchImage } from '../../protocol/agent/images.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import { same } from '../../server/state/same.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { planPrefetches, type Prefetch } from './control/plan.ts';
import { prefetchLimits } from './limits.ts';

interface PrefetchOptions {
  readonly view: View;
  readonly propose: Propose;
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

interface Attempt {
  readonly node: string;
  readonly failures: number;
  readonly dueMs: number;
  /** When the node has confirmed that it has the image. */
  readonly foundMs?: number;
}

export class PrefetchController extends LeaderLoop {
  readonly #options: PrefetchOptions;
  /** By key. One without an entry is due. */
  readonly #attempts = new Map<string, Attempt>();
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

  onChanges(changes: readonly RowChange[]): void {
    // Its own record of a success must not delay the next image.
    if (this.#plan !== undefined && !changes.some(isRecordOfSuccess)) this.#plan = undefined;
  }

  /** Its machine may have been reinstalled. */
  onSessionStart(node: string): void {
    for (const [key, one] of this.#attempts)
      if (one.node === node && one.failures === 0) this.#attempts.delete(key);
  }

  /** Looks again for the images that were not seen lately. */
  recheck(): void {
    const oldMs = this.#options.nowMs() - prefetchLimits.watchedRecheckMs;
    for (const [key, { foundMs = Infinity }] of this.#attempts)
      if (foundMs <= oldMs) this.#attempts.delete(key);
  }

  protected next(term: number): undefined {
    const { isConnected, nowMs } = this.#options;
    if (this.#plan === undefined && nowMs() < this.#planAtMs) return;
    for (const one of (this.#plan ??= this.#replan())) {
      const { key, node } = one;
      const isDue = (this.#attempts.get(key)?.dueMs ?? 0) <= nowMs();
      if (!isDue || this.#busyNodes.has(node) || !isConnected(node)) continue;
      this.#busyNodes.add(node);
      void this.attempt(() => this.#ask(term, one)).finally(() => this.#busyNodes.delete(node));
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

  async #ask(term: number, prefetch: Prefetch): Promise<void> {
    const { ask, onFailure, nowMs, random } = this.#options;
    const { key, node } = prefetch;
    const { failures = 0 } = this.#attempts.get(key) ?? {};
    const retryMs = backoffMs(failures, random(), prefetchLimits.retry);
    this.#attempts.set(key, { node, failures, dueMs: nowMs() + retryMs });
    const result = await ask(prefetch);
    if (result === undefined || result.isInconclusive === true) return;
    await this.#record(term, prefetch, result.error);
    if (result.error === undefined) {
      const foundMs = nowMs();
      this.#attempts.set(key, { node, failures: 0, foundMs, dueMs: foundMs + prefetchLimits.recheckMs });
      return;
    }
    this.#attempts.set(key, { node, failures: failures + 1, dueMs: nowMs() + retryMs });
    if (failures === 0) onFailure(prefetch, result.error);
  }

  /** The first error stays, so that retries write nothing. */
  async #record(term: number, { node, image, replica }: Prefetch, error: string | undefined): Promise<void> {
    const { view, propose } = this.#options;
    const { service: name, revision } = replica;
    const service = view.services.get(name);
    if (service?.status.revision !== revision) return;
    const known = prefetchOn(service, node, image);
    if (known !== undefined && (known.error === undefined) === (error === undefined)) return;
    const failure = error !== undefined && { error: error.slice(0, prefetchLimits.errorCharsMax) };
    await propose(term, {
      kind: 'service.prefetched',
      fence: { term },
      name,
      revision,
      image,
      node,
      ...failure,
    });
  }
}

const isRecordOfSuccess = ({ before, after }: RowChange): boolean =>
  before?.kind === 'Service' &&
  after?.kind === 'Service' &&
  !same(before.status.prefetched, after.status.prefetched) &&
  after.status.prefetched?.nodes.every(({ error }) => error === undefined) === true;
