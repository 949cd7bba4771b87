// Snapshots in the core: a snapshot replaces compacted log entries (§5.1).
// Owns: outstanding requests to send a snapshot; the decision to install or discard a received one. Does not
// own: which follower needs one (progress.ts), the change to the log (log.ts), the response to the leader
// (roles.ts).
// Z1. At most one request per follower is outstanding, across changes of role and term; the driver responds
//     to each once.
// Z2. A snapshot contains only committed entries. Only a peer that lacks its last entry installs it: any
//     other peer would lose the later entries, which it may have acknowledged. A leader lacks no committed
//     entry (§5.4.3).
// Z3. Each received snapshot is either installed by the next write or discarded.

import { assert } from '../src/lib/assert.ts';
import type { Log } from './log.ts';
import type { Outbox } from './outbox.ts';
import type { Snapshot, SnapshotRequest, StoreId } from './types.ts';

export class Snapshots {
  readonly #log: Log;
  readonly #outbox: Outbox;
  readonly #outstanding = new Set<StoreId>();

  constructor(log: Log, outbox: Outbox) {
    this.#log = log;
    this.#outbox = outbox;
  }

  /** Asks the driver to send a snapshot, unless it is sending one already (Z1). */
  request(request: SnapshotRequest): void {
    if (this.#outstanding.has(request.to)) return;
    this.#outstanding.add(request.to);
    this.#outbox.askForSnapshot(request);
  }

  onSent(storeId: StoreId): void {
    assert(this.#outstanding.delete(storeId), 'Z1: a request was outstanding');
  }

  /** Handles a received snapshot. Returns true if it is installed: the log then restarts after it. */
  receive(snapshot: Snapshot, isLeader: boolean): boolean {
    const { index, term } = snapshot;
    const isHeld = index <= this.#log.commit || this.#log.termAt(index) === term;
    if (isHeld) {
      // A leader commits by counting alone (K1).
      if (!isLeader) this.#log.advanceCommit(index);
      this.#outbox.discard(snapshot);
    } else {
      assert(!isLeader, 'Z2: a leader holds everything that is committed');
      this.#log.install(snapshot);
    }
    return !isHeld;
  }
}
