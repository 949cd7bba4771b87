// Tracks which peer leads, whether this peer may control the cluster, and callers that wait for a change.
// Owns: the last status of the core, the waiters. Does not own: any decision.
// L1. `controlTerm` is defined only while this peer may control the cluster.
// L2. It ends with the lease that the core last reported: a paused process needs a new lease first. Listeners
//     see only whole terms, in order: a leader whose lease lapses briefly (a pause, a late response) keeps
//     its sessions and its knowledge of the nodes.
// L3. A waiter wakes on any change of leader or link, or on its timeout, and then checks the situation
//     itself.
// L4. A leader whose state differs from the other peers' does not control. Neither does a stopping peer,
//     although its core may still lead for a moment.

import type { RaftStatus } from '../../../raft/status.ts';
import type { StoreId, Term } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';

export class LeadershipTracker {
  readonly #clock: Clock;
  #term: Term | undefined;
  #leader: StoreId | undefined;
  #controlTerm: Term | undefined;
  /** The term that this peer leads, once it was allowed to control in it, regardless of L4. */
  #mayControlIn: Term | undefined;
  #untilMs = Number.NEGATIVE_INFINITY;
  #isTrusted = true;
  #isStopped = false;
  #changes = 0;
  #ledMs: number | undefined;
  readonly #controlListeners = new Set<(term: Term | undefined) => void>();
  #waiters = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get controlTerm(): Term | undefined {
    return this.#clock.monotonicMs() < this.#untilMs ? this.#controlTerm : undefined;
  }

  /** Changes of leader that this peer saw in this run. */
  get changes(): number {
    return this.#changes;
  }

  /** When this peer last led, by the monotonic clock; undefined if it never did. */
  get ledMs(): number | undefined {
    return this.#ledMs;
  }

  onStatus(status: RaftStatus): void {
    if (status.role === 'leader') this.#ledMs = this.#clock.monotonicMs();
    if (status.term !== this.#term || status.leader !== this.#leader) {
      if (status.leader !== undefined) this.#changes += 1;
      this.#term = status.term;
      this.#leader = status.leader;
      this.wake();
    }
    const leadsOn = status.role === 'leader' && status.term === this.#mayControlIn;
    this.#mayControlIn = status.mayControl || leadsOn ? status.term : undefined;
    this.#untilMs = status.controlUntilMs ?? Number.NEGATIVE_INFINITY;
    this.#updateControlTerm();
  }

  /** A leader whose state differs from the other peers' does not control (L4). */
  onTrusted(isTrusted: boolean): void {
    this.#isTrusted = isTrusted;
    this.#updateControlTerm();
  }

  #updateControlTerm(): void {
    const controlTerm = this.#isTrusted && !this.#isStopped ? this.#mayControlIn : undefined; // L4
    if (controlTerm === this.#controlTerm) return;
    this.#controlTerm = controlTerm;
    for (const listener of this.#controlListeners) listener(controlTerm);
  }

  /** Ends this peer's control permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#updateControlTerm();
    this.wake();
  }

  onControlTerm(listener: (term: Term | undefined) => void): () => void {
    this.#controlListeners.add(listener);
    listener(this.#controlTerm);
    return () => this.#controlListeners.delete(listener);
  }

  wake(): void {
    const waiters = this.#waiters;
    this.#waiters = new Set();
    for (const waiter of waiters) waiter();
  }

  /** Resolves on the next change, at the latest after `withinMs` milliseconds. */
  changed(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancelTimer = this.#clock.after(withinMs, () => {
        this.#waiters.delete(waiter);
        resolve();
      });
      const waiter = (): void => {
        cancelTimer();
        resolve();
      };
      this.#waiters.add(waiter);
    });
  }
}
