// Leadership transfer to a follower (§3.10): on request, or because the leader's disk is stalled or full.
// Owns: the attempt in progress. Does not own: the followers' logs (replication.ts), stepping down
// (roles.ts).
// T1. During an attempt the leader accepts no proposals and runs no controllers. Only then does it send
//     TimeoutNow, to a follower that has the whole log, and again with each heartbeat round (R11).
// T2. TimeoutNow cannot be revoked: it may arrive late, and starts an election that no lease prevents. Once
//     it is sent, or if the disk is stalled, the term ends: with that election, or when the leader steps down
//     after `electionMaxMs`.
// T3. Otherwise the leader resumes after `electionMaxMs`.
// T4. A leader with a full disk or a distrusted state accepts no proposals. It transfers leadership to a
//     voter that has disk space and the whole log, provided that a quorum has space (this peer counts if it
//     has space). Otherwise it remains the leader to serve reads: another leader could not commit its no-op.

import type { Replication } from './replication.ts';
import type { Shared } from './shared.ts';
import type { Input, RequestId, StoreId, Term, TransferOutcome } from './types.ts';

interface Attempt {
  readonly to: StoreId;
  /** Undefined for a transfer that the leader started by itself. */
  readonly requestId: RequestId | undefined;
  /** Monotonic ms. */
  readonly endsMs: number;
  timeoutNowSent: boolean;
  diskHangs: boolean;
}

type Refusal = Extract<TransferOutcome, { kind: 'refused' }>['reason'];

export class Transfer {
  readonly #shared: Shared;
  readonly #term: Term;
  readonly #replication: Replication;
  #attempt: Attempt | undefined;

  constructor(shared: Shared, term: Term, replication: Replication) {
    this.#shared = shared;
    this.#term = term;
    this.#replication = replication;
  }

  get isInFlight(): boolean {
    return this.#attempt !== undefined;
  }

  /** The leader must step down, and no successor took over in time (T2). */
  get isTermOver(): boolean {
    const attempt = this.#attempt;
    if (attempt === undefined || !(attempt.timeoutNowSent || attempt.diskHangs)) return false;
    return this.#shared.timer.now >= attempt.endsMs;
  }

  /** Starts a transfer, or rejects the request. */
  request({ requestId, to }: Extract<Input, { kind: 'transfer' }>): void {
    const { self, quorum } = this.#shared;
    if (this.#attempt !== undefined) return this.#refuse(requestId, 'TRANSFERRING');
    if (to !== undefined && (to === self || !quorum.has(to))) {
      return this.#refuse(requestId, 'UNKNOWN_TARGET');
    }
    if (to !== undefined && !this.#replication.couldLead(to, Number.NEGATIVE_INFINITY)) {
      return this.#refuse(requestId, 'UNFIT_TARGET');
    }
    const target = to ?? this.#successor;
    if (target === undefined) return this.#refuse(requestId, 'NO_TARGET');
    this.#begin({ to: target, requestId, diskHangs: false });
  }

  /** Returns false if there is no successor: the leader must step down. */
  onDiskStalled(): boolean {
    if (this.#attempt !== undefined) {
      this.#attempt.diskHangs = true;
      return true;
    }
    const target = this.#successor;
    if (target !== undefined) this.#begin({ to: target, requestId: undefined, diskHangs: true });
    return target !== undefined;
  }

  /** Sends TimeoutNow to an up-to-date successor, because this peer is about to step down (§4.2.2). */
  appoint(): void {
    const target = this.#attempt?.to ?? this.#successor;
    if (target !== undefined && this.#holdsAll(target)) this.#sendTimeoutNow(target);
  }

  tick(): void {
    const attempt = this.#attempt;
    if (attempt === undefined || this.#shared.timer.now < attempt.endsMs) return;
    if (attempt.timeoutNowSent || attempt.diskHangs) return; // T2
    this.#attempt = undefined; // T3
    if (attempt.requestId !== undefined) this.#refuse(attempt.requestId, 'TIMED_OUT');
  }

  /** Called after pending appends have been sent. */
  flush(): void {
    if (this.#attempt === undefined) this.#maybeLeave();
    const attempt = this.#attempt;
    if (attempt === undefined || attempt.timeoutNowSent || !this.#holdsAll(attempt.to)) return;
    attempt.timeoutNowSent = true;
    this.#sendTimeoutNow(attempt.to);
  }

  onRound(): void {
    if (this.#attempt?.timeoutNowSent === true) this.#sendTimeoutNow(this.#attempt.to);
  }

  /** The term is over. */
  end(): void {
    const requestId = this.#attempt?.requestId;
    if (requestId !== undefined) this.#shared.outbox.replyToTransfer({ kind: 'ended', requestId });
  }

  /** Transfers leadership if this peer's disk is full or its state is distrusted (T4). */
  #maybeLeave(): void {
    const { disk, quorum, self } = this.#shared;
    if (!disk.isFull && !disk.isDistrusted) return;
    const hasCapacity = (voter: StoreId): boolean => (voter === self ? !disk.isFull : this.#isFit(voter));
    if (quorum.reached((voter) => (hasCapacity(voter) ? 1 : 0)) === 0) return;
    const target = this.#successor;
    if (target === undefined || !this.#holdsAll(target)) return;
    this.#begin({ to: target, requestId: undefined, diskHangs: false });
  }

  /** The most up-to-date follower that could lead. */
  get #successor(): StoreId | undefined {
    return this.#replication.mostCaughtUp(this.#recentlyMs);
  }

  #isFit(storeId: StoreId): boolean {
    return this.#replication.isFit(storeId, this.#recentlyMs);
  }

  get #recentlyMs(): number {
    const { timer, config } = this.#shared;
    return timer.now - config.electionMinMs;
  }

  #holdsAll(storeId: StoreId): boolean {
    const { log, quorum } = this.#shared;
    return quorum.has(storeId) && this.#replication.countedMatchOf(storeId) === log.lastIndex;
  }

  #begin(attempt: Pick<Attempt, 'to' | 'requestId' | 'diskHangs'>): void {
    const { timer, config } = this.#shared;
    this.#attempt = { ...attempt, endsMs: timer.now + config.electionMaxMs, timeoutNowSent: false };
  }

  #sendTimeoutNow(to: StoreId): void {
    const { self, outbox } = this.#shared;
    outbox.send({ kind: 'timeoutNow', from: self, to, term: this.#term });
  }

  #refuse(requestId: RequestId, reason: Refusal): void {
    this.#shared.outbox.replyToTransfer({ kind: 'refused', requestId, reason });
  }
}
