// Paces apply on a follower. Writes wait for a follower's acknowledgement but never for its state, and
// applying a batch costs much less than applying each entry alone.
// A1. The first `promptCommitsMax` entries after a tick are applied immediately, so a quiet cluster never
//     waits.
// A2. Later entries wait until a full batch has accumulated and no acknowledgement is due.
// A3. No entry waits beyond the next tick, or while a read needs it.

import type { Shared } from './shared.ts';
import { asIndex, type LogIndex } from './types.ts';

export class ApplyPace {
  readonly #shared: Shared;
  #promptLeft: number;
  /** Entries up to this index are not delayed. */
  #due = asIndex(0);

  constructor(shared: Shared) {
    this.#shared = shared;
    this.#promptLeft = shared.config.promptCommitsMax;
  }

  onTick(): void {
    const { config, log } = this.#shared;
    this.onNeeded(log.commit); // A3
    this.#promptLeft = config.promptCommitsMax;
  }

  /** A read needs the entries up to `index`, so they must not wait (A3). */
  onNeeded(index: LogIndex): void {
    if (index > this.#due) this.#due = index;
  }

  onHanded(count: number): void {
    this.#promptLeft -= count;
  }

  /**
   * Whether the entries in `[from, to]` should wait. Entries that must be read from disk are already late.
   */
  holds({ from, to }: { readonly from: LogIndex; readonly to: LogIndex }): boolean {
    const { config, durability, log } = this.#shared;
    if (this.#promptLeft > 0 || from <= this.#due || from < log.firstCached) return false;
    return to - from + 1 < config.applyingMax || durability.isWriting; // A2
  }
}
