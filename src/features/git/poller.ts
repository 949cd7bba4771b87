// Decides when a repository is polled. Owns: the result of its last poll (G2 of schema.ts).

import { backoffMs } from '../../lib/backoff.ts';
import { isOrionError, messageOf, passingCodes } from '../../lib/errors.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import { scopeOfAppNamed } from '../../model/holds/scope.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { timestamp } from '../../server/state/timestamp.ts';
import { gitLimits } from './limits.ts';
import { poll } from './poll.ts';
import type { Poll } from './schema.ts';
import { InterruptedError, type Scope } from './scope.ts';

export class Poller extends LeaderLoop {
  readonly #scope: Scope;
  readonly #createdMs: number;
  #last: Poll | undefined;
  #endedMs = -Infinity;
  #failures = 0;
  #intervalMs = 0;
  /** A request since the last poll began. That poll may have missed the commit. */
  #request: 'wake' | 'sync' | undefined;

  constructor(scope: Scope) {
    super((error) => scope.onError(error));
    this.#scope = scope;
    this.#createdMs = scope.host.clock.monotonicMs();
  }

  get last(): Poll | undefined {
    return this.#request === 'sync' ? undefined : this.#last;
  }

  wake(): void {
    this.#request ??= 'wake';
    this.tick();
  }

  /** `last` is undefined until the next poll has ended. */
  sync(): void {
    this.#request = 'sync';
    this.tick();
  }

  protected override next(): (() => Promise<unknown>) | undefined {
    const scope = this.#scope;
    const nowMs = scope.host.clock.monotonicMs();
    const waitMs = { sync: 0, wake: gitLimits.wakeMs, none: this.#intervalMs }[this.#request ?? 'none'];
    if (scope.repository.spec.paused || nowMs < this.#endedMs + waitMs) return undefined;
    if (nowMs < this.#createdMs + gitLimits.connectMs && scope.gitNodes().length === 0) return undefined;
    const app = scopeOfAppNamed(scope.planned.name, rowsOf(scope.host.peer.view));
    if (blockingHold('deployment', app) !== undefined) return undefined;
    if (this.#request === 'sync') this.#last = undefined;
    this.#request = undefined;
    return () => this.#poll();
  }

  async #poll(): Promise<void> {
    const { clock, random } = this.#scope.host;
    this.#intervalMs = this.#scope.repository.spec.everySeconds * 1_000;
    try {
      const warnings = await poll(this.#scope);
      this.#last = { at: timestamp(clock.wallMs()), warnings };
      this.#failures = 0;
    } catch (error) {
      // A sync must not fail because the leader is changing, or an agent is reconnecting.
      const isTransient = error instanceof InterruptedError || isOrionError(error, 'STALE', ...passingCodes);
      if (this.#failures > 0 || !isTransient)
        this.#last = { at: timestamp(clock.wallMs()), error: messageOf(error), warnings: [] };
      this.#intervalMs = Math.min(this.#intervalMs, backoffMs(this.#failures, random(), gitLimits.retry));
      this.#failures += 1;
      throw error;
    } finally {
      this.#endedMs = clock.monotonicMs();
    }
  }
}
