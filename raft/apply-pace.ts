// When a follower applies what is committed. No write waits for the state of a follower, but every write waits for an acknowledgement.
// And many entries at once cost much less than each alone.
// A1. The first `promptCommitsMax` entries after a tick are applied at once, so a quiet cluster never waits.
// A2. Further ones wait until a whole portion has gathered and no acknowledgement is due.
// A3. No entry waits beyond the next tick, or while a read needs it.

import type { Shared } from './shared.ts';
import { asIndex, type LogIndex } from './types.ts';

export class ApplyPace {
  readonly #shared: Shared;
  #promptLeft: number;
  /** Entries up to here wait no longer. */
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

  /** A3. */
  onNeeded(index: LogIndex): void {
    if (index > this.#due) this.#due = index;
  }

  onHanded(count: number): void {
    this.#promptLeft -= count;
  }

  /** Whether these entries, both included, should wait. Those that have to be read from disk are late already. */
  holds({ from, to }: { readonly from: LogIndex; readonly to: LogIndex }): boolean {
    const { config, durability, log } = this.#shared;
    if (this.#promptLeft > 0 || from <= this.#due || from < log.firstCached) return false;
    return to - from + 1 < config.applyingMax || durability.isWriting; // A2
  }
}
