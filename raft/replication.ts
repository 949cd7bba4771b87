// Log replication to all followers (§5.3, §10.2).
// Owns: the progress of each follower, including learners and members that are being removed. Does not own:
// the next message to each (sending.ts), commit, heartbeat rounds, other terms.
// S1. A removed member still gets the entry that removes it, and its commit, as long as it responds and needs
//     no snapshot.
// S2. A follower is notified of a commit immediately, up to `promptCommitsMax` times per tick. After that the
//     next append or tick carries the commit index; otherwise sequential writes would double the messages.
//     Reads never wait for a tick.
// S3. A follower that the last commit did not need also gets entries immediately, up to `promptCommitsMax`
//     times per tick. Under more load they are batched, so it handles one message and one sync per tick. If a
//     faster follower stalls meanwhile, a commit is at most one tick late. Reads and leadership transfers
//     never wait for a tick.

import { assert, present } from '../src/lib/assert.ts';
import type { ImpairedFollowers } from './impaired-followers.ts';
import { appliedBytesMax } from './log.ts';
import { membersOf } from './membership.ts';
import {
  type InflightOptions,
  onAccepted,
  onRejected,
  onRoundAnswered,
  onSnapshotSent,
  onTime,
  probeFrom,
} from './progress.ts';
import { type Follower, Sending } from './sending.ts';
import type { Shared } from './shared.ts';
import type { MemberProgress } from './status.ts';
import { asIndex, type Entry, type LogIndex, type Message, type StoreId, type Term } from './types.ts';

type AppendResponse = Extract<Message, { kind: 'appendResponse' }>;
type HeartbeatResponse = Extract<Message, { kind: 'heartbeatResponse' }>;

/** S3. Entries are batched only while they stay cached. */
const gatheredBytesMax = appliedBytesMax / 2;

export class Replication {
  readonly #shared: Shared;
  readonly #sending: Sending;
  readonly #followers = new Map<StoreId, Follower>();
  readonly #window: InflightOptions;
  readonly #impaired: ImpairedFollowers;

  constructor(shared: Shared, term: Term, impaired: ImpairedFollowers) {
    this.#shared = shared;
    this.#sending = new Sending(shared, term);
    this.#impaired = impaired;
    this.#window = {
      messagesMax: shared.config.inflightMessagesMax,
      bytesMax: shared.config.inflightBytesMax,
    };
    this.onConfiguration();
  }

  /** The configuration has changed: adds new followers, and marks removed ones. */
  onConfiguration(): void {
    const { self, log } = this.#shared;
    const { current } = log.configurations;
    const members = new Set(membersOf(current).map(({ storeId }) => storeId));
    for (const follower of this.#followers.values()) {
      follower.leftAt = members.has(follower.storeId) ? undefined : (follower.leftAt ?? current.index);
    }
    const next = asIndex(log.lastIndex + 1);
    for (const storeId of members) {
      if (storeId === self || this.#followers.has(storeId)) continue;
      this.#followers.set(storeId, {
        storeId,
        progress: probeFrom({ match: asIndex(0), next }),
        sentCommit: asIndex(0),
        noticesLeft: this.#shared.config.promptCommitsMax,
        wasNeeded: true,
        appendsLeft: this.#shared.config.promptCommitsMax,
        lastHeardMs: undefined,
        loaded: [],
        full: false,
        leftAt: undefined,
      });
    }
  }

  has(storeId: StoreId): boolean {
    return this.#followers.has(storeId);
  }

  /** The logs match, and entries up to `index` are durable on the follower. */
  holds(storeId: StoreId, index: LogIndex): boolean {
    const progress = this.#followers.get(storeId)?.progress;
    return progress?.kind === 'replicate' && progress.match >= index;
  }

  /** The follower is not impaired, has disk space, and has responded since `sinceMs` (monotonic ms). */
  isFit(storeId: StoreId, sinceMs: number): boolean {
    const follower = this.#followers.get(storeId);
    if (follower === undefined || follower.full || !this.#impaired.counts(storeId)) return false;
    return (follower.lastHeardMs ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  get followers(): Iterable<StoreId> {
    return this.#followers.keys();
  }

  /** Everything up to here is durable on `follower`, and equal to the leader's log. */
  matchOf(follower: StoreId): LogIndex {
    return this.#of(follower).progress.match;
  }

  addProgressTo(all: Map<StoreId, MemberProgress>): void {
    for (const { storeId, progress, lastHeardMs } of this.#followers.values()) {
      const { kind, match, next } = progress;
      all.set(storeId, { kind, match, needs: kind === 'snapshot' ? next : asIndex(match + 1), lastHeardMs });
    }
  }

  /** The match index that counts towards a quorum: 0 while the follower is impaired. */
  countedMatchOf(follower: StoreId): LogIndex {
    return this.#impaired.counts(follower) ? this.matchOf(follower) : asIndex(0);
  }

  /** It is fit, and needs no snapshot first. */
  couldLead(storeId: StoreId, sinceMs: number): boolean {
    return this.isFit(storeId, sinceMs) && this.#of(storeId).progress.kind !== 'snapshot';
  }

  /** The most up-to-date voter that could lead and is not being removed. */
  mostCaughtUp(sinceMs: number): StoreId | undefined {
    const { voters } = this.#shared.log.configurations.current;
    const staying = new Set(voters.map(({ storeId }) => storeId));
    const heard = [...this.#followers.values()].filter(
      ({ storeId }) => staying.has(storeId) && this.couldLead(storeId, sinceMs),
    );
    const matchMax = Math.max(...heard.map(({ progress }) => progress.match));
    return heard.find(({ progress }) => progress.match === matchMax)?.storeId;
  }

  /** The commit index for a heartbeat to `follower`; records it as sent. */
  takeCommitToSend(follower: StoreId): LogIndex {
    const told = this.#of(follower);
    told.sentCommit = asIndex(Math.min(this.#shared.log.commit, told.progress.match));
    return told.sentCommit;
  }

  /**
   * S2. The followers that need a commit notice now, because no append is in flight to them. `awaited`: the
   *     highest index that a read on a follower may be waiting for.
   */
  takeUninformed(awaited: LogIndex): readonly StoreId[] {
    const { log } = this.#shared;
    const uninformed: StoreId[] = [];
    for (const follower of this.#followers.values()) {
      const { progress, sentCommit } = follower;
      if (progress.kind !== 'replicate' || !progress.inflight.isEmpty) continue;
      if (sentCommit >= Math.min(log.commit, progress.match)) continue;
      if (follower.noticesLeft <= 0 && sentCommit >= awaited) continue;
      follower.noticesLeft -= 1;
      uninformed.push(follower.storeId);
    }
    return uninformed;
  }

  onAppendResponse(message: AppendResponse): void {
    const { log, timer } = this.#shared;
    const follower = this.#of(message.from);
    const { outcome } = message;
    follower.lastHeardMs = timer.now;
    if (outcome.kind === 'accepted') {
      assert(outcome.match <= log.lastIndex, 'no follower has more entries of this term than its leader');
      const response = { match: outcome.match, now: timer.now, window: this.#window };
      follower.progress = onAccepted(follower.progress, response);
    } else {
      const agreeMax = log.highestWithTermAtMost({ index: outcome.hintIndex, term: outcome.hintTerm });
      follower.progress = onRejected(follower.progress, { rejected: outcome.rejected, agreeMax });
    }
  }

  onCommitted(): void {
    const { commit } = this.#shared.log;
    for (const follower of this.#followers.values()) follower.wasNeeded = follower.progress.match >= commit;
  }

  onHeartbeatResponse({ from, round, full }: HeartbeatResponse): void {
    const follower = this.#of(from);
    follower.lastHeardMs = this.#shared.timer.now;
    onRoundAnswered(follower.progress, round);
    follower.full = full;
  }

  /** The follower lost entries that it may have acknowledged: resets its match index and probes again. */
  onImpaired(storeId: StoreId): void {
    const next = asIndex(this.#shared.log.lastIndex + 1);
    const nothing = asIndex(0);
    this.#of(storeId).progress = probeFrom({ match: nothing, next });
  }

  onLoaded(storeId: StoreId, entries: readonly Entry[]): void {
    const follower = this.#followers.get(storeId);
    if (follower !== undefined) follower.loaded = entries;
  }

  onSnapshotSent(storeId: StoreId, index: LogIndex | undefined): void {
    const follower = this.#followers.get(storeId);
    if (follower === undefined) return;
    const { lastIndex } = this.#shared.log;
    const sent = { index, lastIndex, now: this.#shared.timer.now };
    follower.progress = onSnapshotSent(follower.progress, sent);
  }

  /** Retries stalled followers. Returns true if there may be something to send. */
  tick(): boolean {
    const time = { now: this.#shared.timer.now, patienceMs: this.#shared.config.electionMinMs };
    const { promptCommitsMax } = this.#shared.config;
    let changed = false;
    for (const follower of this.#followers.values()) {
      if (this.#isGone(follower)) this.#followers.delete(follower.storeId);
      const progress = onTime(follower.progress, { ...time, lastHeardMs: follower.lastHeardMs });
      changed ||= progress !== follower.progress || follower.noticesLeft <= 0 || follower.appendsLeft <= 0;
      follower.noticesLeft = promptCommitsMax;
      follower.appendsLeft = follower.appendsLeft > 0 ? promptCommitsMax : 1;
      follower.progress = progress;
    }
    return changed;
  }

  /**
   * Sends what is due. Probes record `round`, the latest heartbeat round. Entries up to `awaited` are not
   * delayed.
   */
  flush(round: number, awaited: LogIndex): void {
    for (const follower of this.#followers.values()) {
      if (this.#gathers(follower, awaited)) continue;
      const { next } = follower.progress;
      this.#sending.flush(follower, round);
      if (follower.progress.next > next) follower.appendsLeft -= 1;
    }
  }

  /** Whether the entries for this follower are batched until the next tick (S3). */
  #gathers({ progress, wasNeeded, appendsLeft }: Follower, awaited: LogIndex): boolean {
    const { log } = this.#shared;
    const { kind, next } = progress;
    if (wasNeeded || appendsLeft > 0 || kind !== 'replicate') return false;
    if (next <= awaited || next > log.lastIndex) return false;
    const gathered = log.slice({ from: next, to: log.lastIndex, bytesMax: gatheredBytesMax });
    return gathered?.at(-1)?.index === log.lastIndex;
  }

  /** S1: a removed member has been sent the commit of its removal, does not respond, or needs a snapshot. */
  #isGone({ leftAt, sentCommit, lastHeardMs, progress }: Follower): boolean {
    if (leftAt === undefined) return false;
    if (progress.kind === 'snapshot') return true;
    const { timer, config } = this.#shared;
    return (
      sentCommit >= leftAt || timer.now - (lastHeardMs ?? Number.NEGATIVE_INFINITY) >= config.electionMaxMs
    );
  }

  #of(storeId: StoreId): Follower {
    return present(this.#followers.get(storeId), 'only followers are asked about');
  }
}
