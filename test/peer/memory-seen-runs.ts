// Seen runs in memory, for tests of the parts that use them. A simulated disk that keeps the object makes it survive a restart.

import type { StoreId } from '../../raft/types.ts';
import type { SeenRun, SeenRuns } from '../../src/server/peer/membership/seen-runs.ts';

export class MemorySeenRuns implements SeenRuns {
  readonly #last = new Map<StoreId, SeenRun>();

  last(storeId: StoreId): SeenRun | undefined {
    return this.#last.get(storeId);
  }

  async note(storeId: StoreId, run: SeenRun): Promise<void> {
    if (run.incarnation > (this.last(storeId)?.incarnation ?? 0)) this.#last.set(storeId, run);
  }
}
