// Impaired followers: their disks lost entries, so the leader does not count them until they are repaired
// (docs/internals/raft.md, "A disk that lost entries").
// Owns: the disk state that each follower last reported, and the no-op that ends its impairment. Does not
// own: the follower's progress (replication.ts), or the follower's side of the repair (own-disk.ts).
// X1. A follower that reported an impairment does not count until it reports an intact disk: not for commit,
//     heartbeat rounds, check-quorum or the reads that rely on them, nor as a transfer target, a promotable
//     learner or a reachable voter. Neither its earlier acknowledgements nor a response that carries an
//     impairment count.
// X2. For each new impairment the leader appends a no-op after all its entries. Once that no-op is committed
//     without the impaired followers, and the follower has it, the leader sends `mended` with every
//     heartbeat.
// X3. The leader takes the disk state only from heartbeat responses, and only from rounds that started after
//     the follower's last change: a late response, from an earlier run or from before the repair, changes
//     nothing.
// X4. No such no-op is appended during a leadership transfer, after this leader's removal, or on a full disk.
//
// Why a peer is safe again once the no-op at index H in term T has repaired it. A quorum without the peer
// committed H, so every leader of a later term has H. X1 preserves leader completeness (§5.4.3), because no
// election or commit relied on a disk after its loss.
// - It lost a vote in a term above T. It cast that vote before H existed, so the candidate's log lacks H and
//   is behind the logs of the quorum that committed H. The candidate needs a vote from that quorum and cannot
//   get one. It never wins, so a second vote in its term cannot produce two leaders.
// - It lost a vote in T. It never votes in T again: it has an entry of T, and no candidate of T does
//   (§5.4.1).
// - It lost acknowledged entries. Those that were committed are in the log of T's leader below H, and so in
//   its own log again. A leader above T has H, and cannot have counted an acknowledgement sent before H
//   existed.
//
// The number of an impairment differs in every run of the peer: `mended` applies to one run, because a later
// run may have lost more.

import type { Shared } from './shared.ts';
import {
  type Impairment,
  type LogIndex,
  type Message,
  unimpaired,
  type StoreId,
  type Term,
} from './types.ts';

/** The disk state that a follower reported last. */
interface Statement {
  readonly impairment: Impairment;
  /** The current round when the report arrived: only responses to later rounds replace it (X3). */
  readonly round: number;
  /** The no-op that was appended for it (X2). */
  mendedAt: LogIndex | undefined;
}

type HeartbeatResponse = Extract<Message, { kind: 'heartbeatResponse' }>;

/** The part of `Replication` that a repair depends on. */
interface Matches {
  readonly followers: Iterable<StoreId>;
  matchOf(follower: StoreId): LogIndex;
}

export class ImpairedFollowers {
  readonly #shared: Shared;
  readonly #term: Term;
  readonly #statements = new Map<StoreId, Statement>();

  constructor(shared: Shared, term: Term) {
    this.#shared = shared;
    this.#term = term;
  }

  /** A follower counts unless it has reported an impairment (X1). */
  counts(storeId: StoreId): boolean {
    return this.#impairmentOf(storeId) === unimpaired;
  }

  /**
   * Whether a message carries the disk state that this leader has recorded. Otherwise it is late or early.
   */
  believes({ from, impairment }: Pick<HeartbeatResponse, 'from' | 'impairment'>): boolean {
    return impairment === this.#impairmentOf(from);
  }

  /**
   * Records the disk state of `from`. Returns true for a new impairment, which invalidates its match index.
   */
  onHeartbeatResponse({ from, impairment, round }: HeartbeatResponse, roundNow: number): boolean {
    const last = this.#statements.get(from);
    if (round <= (last?.round ?? 0) || impairment === this.#impairmentOf(from)) return false; // X3
    this.#statements.set(from, { impairment, round: roundNow, mendedAt: undefined });
    return impairment !== unimpaired;
  }

  /** A heartbeat is due (X2). `append` is absent while nothing may be appended (X4). */
  onBeat(replication: Matches, append: (() => LogIndex) | undefined): void {
    const { self, log, outbox } = this.#shared;
    let appended: LogIndex | undefined;
    for (const to of replication.followers) {
      const statement = this.#statements.get(to);
      if (statement === undefined || statement.impairment === unimpaired) continue;
      const { impairment, mendedAt: index } = statement;
      if (index === undefined) {
        appended ??= append?.();
        statement.mendedAt = appended;
      } else if (index <= log.commit && index <= replication.matchOf(to)) {
        outbox.send({ kind: 'mended', from: self, to, term: this.#term, impairment, index });
      }
    }
  }

  #impairmentOf(storeId: StoreId): Impairment {
    return this.#statements.get(storeId)?.impairment ?? unimpaired;
  }
}
