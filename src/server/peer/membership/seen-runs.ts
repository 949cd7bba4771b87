// The port for the last runs of other peers' disks, which survive restarts. A peer that connects is compared with them
// (disk-rollback.ts).

import type { StoreId } from '../../../../raft/types.ts';

/** One run of a disk, as other peers remember it. */
export interface SeenRun {
  readonly epoch: number;
  readonly incarnation: number;
  /** Empty if it is not known. */
  readonly id: string;
}

/** The last run of each other store, of `limits.seenRunsMax` at most. */
export interface SeenRuns {
  last(storeId: StoreId): SeenRun | undefined;
  /**
   * Takes effect at once, and is durable when it resolves; a run before the last one changes nothing. Rejects with `DISK_FULL` (the
   * next call writes this run, too) or `DISK_FAILED`.
   */
  note(storeId: StoreId, run: SeenRun): Promise<void>;
}
