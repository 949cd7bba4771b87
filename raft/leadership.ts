// The leader's work in one term: accepts proposals, advances the commit index, and confirms its leadership
// with heartbeats.
// Owns: commit (§5.4.2), heartbeats, check-quorum and the lease for controllers. Does not own: role changes
// (roles.ts), leadership transfer (transfer.ts).
// K1. Commit advances only to an entry of this term that is durable on a quorum; the leader's disk counts
//     like any other (R5). The first such entry is the no-op, so nothing is counted before it (R6).
// K2. A leader steps down if no quorum has responded to a heartbeat *sent* within the last `electionMaxMs`,
//     whatever the state of its disk.
// K3. It may run controllers only if its no-op is applied and a quorum has responded to a heartbeat sent
//     within the last `electionMinMs` and after the last late tick; never during a leadership transfer (T1).
// K4. Reads wait for the no-op to commit, and for a heartbeat round that starts after they arrived (R12).
// K5. A leader that removes itself leads until that entry is committed, without counting itself (§4.2.2). It
//     accepts no proposals after that entry, because it would not learn their outcomes.

import { assert } from '../src/lib/assert.ts';
import { ImpairedFollowers } from './impaired-followers.ts';
import { MemberChanges } from './member-changes.ts';
import { type Reader, Reads } from './reads.ts';
import { Replication } from './replication.ts';
import { Rounds } from './rounds.ts';
import type { Shared } from './shared.ts';
import type { MemberProgress, RaftStatus } from './status.ts';
import { Transfer } from './transfer.ts';
import {
  asIndex,
  type Entry,
  type EntryPayload,
  type Input,
  type LogIndex,
  type Message,
  unimpaired,
  type StoreId,
  type Term,
} from './types.ts';

export class Leadership {
  readonly #shared: Shared;
  readonly #term: Term;
  readonly #noopIndex: LogIndex;
  readonly #impaired: ImpairedFollowers;
  readonly #replication: Replication;
  readonly #rounds: Rounds;
  readonly #reads: Reads;
  readonly #members: MemberChanges;
  readonly #transfer: Transfer;
  readonly #electedMs: number;
  /**
   * Check-quorum counts from here (the election or a late tick, E2) until a quorum confirms a later round.
   */
  #graceFromMs: number;
  /** Earlier rounds do not count for the controllers' lease (K3). */
  #leaseFromRound = 0;
  #heartbeatDueMs: number;
  /** Something changed that may permit sending. */
  #isDirty = true;

  constructor(shared: Shared, term: Term) {
    this.#shared = shared;
    this.#term = term;
    this.#impaired = new ImpairedFollowers(shared, term);
    const counts = (voter: StoreId): boolean => this.#impaired.counts(voter);
    this.#replication = new Replication(shared, term, this.#impaired);
    this.#rounds = new Rounds({ self: shared.self, quorum: shared.quorum, counts });
    this.#reads = new Reads(shared, term);
    this.#members = new MemberChanges({
      shared,
      replication: this.#replication,
      append: (payload, time) => {
        const entry = this.#append(payload, time);
        this.#replication.onConfiguration();
        return entry;
      },
      isHeldUp: () => !this.#mayAppend,
    });
    this.#transfer = new Transfer(shared, term, this.#replication);
    this.#electedMs = this.#graceFromMs = shared.timer.now;
    this.#heartbeatDueMs = shared.timer.now + shared.config.heartbeatMs;
    this.#noopIndex = this.#append({ kind: 'noop' }, 0).index;
    this.#beginRound();
  }

  get isDirty(): boolean {
    return this.#isDirty;
  }

  /** Monotonic ms. */
  get heartbeatDueMs(): number {
    return this.#heartbeatDueMs;
  }

  /** A quorum confirmed this leader so recently that vote requests are ignored (§4.2.3). */
  get isSticky(): boolean {
    const { timer, config } = this.#shared;
    const confirmedMs = Math.max(this.#electedMs, this.#rounds.quorumSentMs(timer.now));
    return timer.now - confirmedMs < config.electionMinMs;
  }

  /** Whether the leader must step down, for lack of a quorum or after a transfer (K2, and T2 of transfer.ts). */
  get isOver(): boolean {
    const { timer, config } = this.#shared;
    if (this.#transfer.isTermOver) return true;
    const confirmedMs = Math.max(this.#graceFromMs, this.#rounds.quorumSentMs(timer.now));
    return timer.now - confirmedMs >= config.electionMaxMs;
  }

  /** The end of the controllers' lease as of the last tick, or undefined without a lease (K3). */
  get controlUntilMs(): number | undefined {
    const { log, timer, config } = this.#shared;
    if (this.#transfer.isInFlight) return undefined;
    if (log.applied < this.#noopIndex || this.#rounds.quorumRound < this.#leaseFromRound) return undefined;
    const untilMs = this.#rounds.quorumSentMs(timer.now) + config.electionMinMs;
    return timer.now < untilMs ? untilMs : undefined;
  }

  get progress(): RaftStatus['progress'] {
    const { self, log, timer } = this.#shared;
    const needs = asIndex(log.lastIndex + 1);
    const own = { kind: 'replicate', match: log.durable, needs, lastHeardMs: timer.now } as const;
    const progress = new Map<StoreId, MemberProgress>().set(self, own);
    this.#replication.addProgressTo(progress);
    return progress;
  }

  /** The entry that removes this leader is committed. It leads until then (K5). */
  get isRemoved(): boolean {
    return this.#members.isRemoved;
  }

  /** Whether `storeId` is sent entries: true for all members, and for those that are being removed. */
  serves(storeId: StoreId): boolean {
    return this.#replication.has(storeId);
  }

  propose(input: Extract<Input, { kind: 'propose' }>): void {
    const { outbox } = this.#shared;
    const { requestId, data, time } = input;
    const reason = this.#refusal(data.byteLength);
    if (reason !== undefined) return outbox.replyToProposal({ kind: 'refused', requestId, reason });
    const { index } = this.#append({ kind: 'command', data }, time);
    outbox.replyToProposal({ kind: 'appended', requestId, index, term: this.#term });
  }

  /** Why a proposal of this size is rejected now, if it is. */
  #refusal(bytes: number): 'TRANSFERRING' | 'NOT_LEADER' | 'BUSY' | undefined {
    const { self, log, config, quorum, disk } = this.#shared;
    if (this.#transfer.isInFlight || disk.isDistrusted) return 'TRANSFERRING'; // T4
    if (!quorum.has(self)) return 'NOT_LEADER'; // K5
    const isOver = log.unappliedBytes + bytes > config.uncommittedBytesMax;
    const isFull = log.unapplied >= config.uncommittedMax || isOver;
    return disk.isFull || (isFull && log.unapplied > 0) ? 'BUSY' : undefined;
  }

  changeMembers(input: Extract<Input, { kind: 'changeMembers' }>): void {
    const { requestId } = input;
    const verdict = this.#members.tryAppend(input, this.#isNoopCommitted);
    this.#shared.outbox.replyToChange(
      typeof verdict === 'string'
        ? { kind: 'refused', requestId, reason: verdict }
        : { kind: 'appended', requestId, index: verdict.index, term: this.#term },
    );
  }

  read(reader: Reader): void {
    this.#reads.add(reader);
    this.#isDirty = true;
  }

  transfer(input: Extract<Input, { kind: 'transfer' }>): void {
    this.#transfer.request(input);
    this.#isDirty = true;
  }

  /** The local disk has stalled. Returns false if there is no successor: the leader must step down. */
  onDiskStalled(): boolean {
    this.#isDirty = true;
    return this.#transfer.onDiskStalled();
  }

  onAppendResponse(message: Extract<Message, { kind: 'appendResponse' }>): void {
    if (!this.serves(message.from) || !this.#impaired.believes(message)) return;
    this.#replication.onAppendResponse(message);
    this.#maybeCommit();
    this.#isDirty = true;
  }

  onHeartbeatResponse(message: Extract<Message, { kind: 'heartbeatResponse' }>): void {
    if (!this.serves(message.from)) return;
    const isNews = this.#impaired.onHeartbeatResponse(message, this.#rounds.current);
    if (isNews) this.#replication.onImpaired(message.from);
    if (message.impairment === unimpaired) this.#rounds.onResponse(message.from, message.round);
    this.#replication.onHeartbeatResponse(message);
    this.#maybeCommit(); // its match index may count again
    this.#isDirty = true;
  }

  /** More entries are durable locally (R5). */
  onPersisted(): void {
    this.#maybeCommit();
    this.#isDirty = true;
  }

  onLoaded(storeId: StoreId, entries: readonly Entry[]): void {
    this.#replication.onLoaded(storeId, entries);
    this.#isDirty = true;
  }

  /** A snapshot transfer has finished or failed. */
  onSnapshotSent(storeId: StoreId, index: LogIndex | undefined): void {
    this.#replication.onSnapshotSent(storeId, index);
    this.#isDirty = true;
  }

  /**
   * Voids the lease. Check-quorum gets a new grace period, but only one until a quorum has responded (E2).
   */
  onLateTick(): void {
    if (this.#rounds.quorumRound >= this.#leaseFromRound) this.#graceFromMs = this.#shared.timer.now;
    this.#leaseFromRound = this.#rounds.current + 1;
  }

  tick(late: boolean): void {
    const { timer, config } = this.#shared;
    this.#rounds.forget(timer.now - config.electionMaxMs);
    this.#transfer.tick();
    if (this.#replication.tick()) this.#isDirty = true;
    if (late || timer.now >= this.#heartbeatDueMs) {
      this.#heartbeatDueMs = timer.now + config.heartbeatMs; // regardless of rounds started for reads
      this.#members.onBeat(this.#isNoopCommitted);
      this.#beatImpaired();
      this.#beginRound();
    }
  }

  /** Sends pending messages in batches; called once for all inputs since the last call. */
  flush(): void {
    if (!this.#isDirty) return;
    this.#isDirty = false;
    this.#reads.confirm(this.#rounds.quorumRound);
    if (this.#reads.wantRound && this.#isNoopCommitted) {
      this.#beginRound();
      this.#reads.confirm(this.#rounds.quorumRound); // a quorum of one needs no response
    }
    const awaited = this.#transfer.isInFlight ? this.#shared.log.lastIndex : this.#reads.awaited;
    this.#replication.flush(this.#rounds.current, awaited);
    this.#transfer.flush();
    for (const follower of this.#replication.takeUninformed(this.#reads.awaited)) this.#heartbeat(follower);
  }

  /** Sends the final messages of a leader that was removed. */
  resign(): void {
    this.flush();
    this.#transfer.appoint();
  }

  /** The leader steps down: pending reads are rejected. */
  end(): void {
    this.#transfer.end();
    this.#reads.end();
  }

  get #isNoopCommitted(): boolean {
    return this.#shared.log.commit >= this.#noopIndex;
  }

  #append(payload: EntryPayload, time: number): Entry {
    const { log } = this.#shared;
    const index = asIndex(log.lastIndex + 1);
    const entry = { index, term: this.#term, time: Math.max(time, log.lastTime), payload };
    log.append(entry);
    this.#isDirty = true;
    return entry;
  }

  /** The disk has free space, and no transfer target would fall behind. */
  get #mayAppend(): boolean {
    return !this.#transfer.isInFlight && !this.#shared.disk.isFull;
  }

  /** Advances the repair of impaired followers. A removed leader appends nothing (K5). */
  #beatImpaired(): void {
    const { self, quorum } = this.#shared;
    const mayAppend = this.#mayAppend && quorum.has(self);
    const append = (): LogIndex => this.#append({ kind: 'noop' }, 0).index;
    this.#impaired.onBeat(this.#replication, mayAppend ? append : undefined);
  }

  /** Advances commit to the last entry of this term that is durable on a quorum (K1). */
  #maybeCommit(): void {
    const { self, log, quorum } = this.#shared;
    const held = quorum.reached((voter) =>
      voter === self ? log.durable : this.#replication.countedMatchOf(voter),
    );
    const index = asIndex(held);
    if (index <= log.commit || log.termAt(index) !== this.#term) return;
    assert(index >= this.#noopIndex, 'R6: the no-op is the first entry of its term');
    log.advanceCommit(index);
    this.#replication.onCommitted();
    this.#members.onCommitted();
  }

  #beginRound(): void {
    const round = this.#rounds.begin(this.#shared.timer.now);
    if (this.#isNoopCommitted) this.#reads.onRound(round, this.#shared.log.commit);
    for (const follower of this.#replication.followers) this.#heartbeat(follower);
    this.#transfer.onRound();
    this.#isDirty = true;
  }

  #heartbeat(to: StoreId): void {
    const commit = this.#replication.takeCommitToSend(to);
    const [from, round] = [this.#shared.self, this.#rounds.current];
    this.#shared.outbox.send({ kind: 'heartbeatRequest', from, to, term: this.#term, round, commit });
  }
}
