// Impaired followers: their disks lost entries, so their leader ignores them until they are repaired
// (docs/internals/raft.md, "A disk that lost entries").
// Owns: the disk state that each follower reported last, and the no-op that ends its impairment. Does not own: which entries a
// follower holds (replication.ts), its report and when it takes itself for repaired (own-disk.ts).
// X1. A follower that reported an impairment counts for nothing until it reports a sound disk: not for commit, heartbeat rounds,
//     check-quorum and the reads that rest on them, nor as a transfer target, a learner to be promoted or a reachable voter.
//     Its earlier acknowledgements count no more, and neither does an answer that carries an impairment.
// X2. For each new impairment the leader appends a no-op behind all entries that it holds. Once that no-op is committed without
//     the impaired followers, and the follower holds it, the leader sends `mended` with every heartbeat.
// X3. The leader takes the disk state only from heartbeat responses, and only from rounds that began after the follower's last
//     change: a late response, from an earlier run or from before the repair, changes nothing.
// X4. No such no-op is appended during a transfer of leadership, behind this leader's removal, or on a full disk.
//
// Why a peer that forgot a vote does no harm once the no-op at H in term T has repaired it. H is committed by a quorum
// without it, so that every leader of a later term holds H: X1 keeps that as true as leader completeness is anywhere else
// (§5.4.3), since nobody was elected or committed anything by the word of a disk that had forgotten.
//   - It forgot a vote in a term above T. It gave that before H existed, so that the candidate's log lacks H and is behind
//     those of the quorum that committed H. One of these would have to vote for it, too, and does not: it never wins, and
//     a second vote in its term does not make two leaders of it.
//   - It forgot a vote in T. It votes for nobody in T any more: it holds an entry of T, and no candidate of T does (§5.4.1).
//   - It forgot what it acknowledged. What was committed by that stands in the log of T's leader below H, and so in its own
//     again. A leader above T holds H, and can have counted nothing that was acknowledged before H existed.
// An impairment has a number that differs in every run of the peer: `mended` applies to one run, since a later one may have lost more.

import type { Replication } from './replication.ts';
import type { Shared } from './shared.ts';
import { type Impairment, type LogIndex, type Message, sound, type StoreId, type Term } from './types.ts';

/** The disk state that a follower reported last. */
interface Statement {
  readonly impairment: Impairment;
  /** The heartbeat round that ran when the report arrived: only responses to later rounds replace it (X3). */
  readonly round: number;
  /** The no-op that was appended for it (X2). */
  mendedAt: LogIndex | undefined;
}

type HeartbeatResponse = Extract<Message, { kind: 'heartbeatResponse' }>;

export class ImpairedFollowers {
  readonly #shared: Shared;
  readonly #term: Term;
  readonly #statements = new Map<StoreId, Statement>();

  constructor(shared: Shared, term: Term) {
    this.#shared = shared;
    this.#term = term;
  }

  /** X1. */
  counts(storeId: StoreId): boolean {
    return this.#impairmentOf(storeId) === sound;
  }

  /** Whether a message comes from the run of the follower that this leader knows. Any other message is late or early. */
  believes({ from, impairment }: Pick<HeartbeatResponse, 'from' | 'impairment'>): boolean {
    return impairment === this.#impairmentOf(from);
  }

  /** Takes in the disk state of `from`. True for a new impairment: the leader then no longer knows which entries it holds. */
  onHeartbeatResponse({ from, impairment, round }: HeartbeatResponse, roundNow: number): boolean {
    const last = this.#statements.get(from);
    if (round <= (last?.round ?? 0) || impairment === this.#impairmentOf(from)) return false; // X3
    this.#statements.set(from, { impairment, round: roundNow, mendedAt: undefined });
    return impairment !== sound;
  }

  /** A heartbeat is due (X2). `append` is absent while nothing may be appended (X4). */
  onBeat(replication: Replication, append: (() => LogIndex) | undefined): void {
    const { self, log, outbox } = this.#shared;
    let appended: LogIndex | undefined;
    for (const to of replication.followers) {
      const statement = this.#statements.get(to);
      if (statement === undefined || statement.impairment === sound) continue;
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
    return this.#statements.get(storeId)?.impairment ?? sound;
  }
}
