// The leader compares takeovers with the peers that may be on another side, and records the return of former peers.
//
// R1. It calls each member that is out of contact, which may have taken over and removed this peer. These calls never back off, since
//     clients may reach this side again as soon as a split ends, and their writes would be set aside.
// R2. It calls each former peer until that has given way. These calls become rarer while none responds. A request from any machine, such
//     as an agent that boots, ends the wait.
// R3. It calls a removed former peer only after its own start and once an hour, to find a rival that has removed this side, too.

import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { TakeoverReply } from '../../model/takeover-schema.ts';
import { type AwayPeer, awayPeersOf, rivalOf, type Takeover } from '../../model/takeover.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { Peer } from '../../server/peer/peer.ts';
import { compareMs, type Sides } from './sides.ts';

/** R2: the wait between calls, as a share of the silence so far. */
const waitShare = 0.05;
const waitMaxMs = 60_000;
const removedWaitMs = 3_600_000;

/** Whether a peer that has not given way to `offered` never will. One that is rejoining this side has not refused. */
function isRefusal({ signed, removedDisks }: TakeoverReply, offered: Takeover): boolean {
  const id = signed?.takeover.id ?? '';
  return id !== offered.id && (offered.overrules.includes(id) || removedDisks.includes(offered.storeId));
}

interface Options {
  readonly peer: Peer;
  readonly sides: Sides;
  readonly clock: Clock;
  readonly onError: (error: unknown) => void;
}

export class ReturnController extends LeaderLoop {
  readonly #options: Options;
  #dueMs = 0;
  #calledMs = 0;
  #removedDueMs = 0;
  /** When a former peer last responded, or the calls last changed. */
  #quietSinceMs = 0;
  #lastCalls = '';

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { peer, sides, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#dueMs) return undefined;
    this.#dueMs = nowMs + compareMs;
    const { self, peers } = peer.cluster();
    const away = awayPeersOf(peer.view);
    const rejoined = away.filter(({ name }) => peers.some(({ id }) => id === name));
    if (rejoined.length > 0) return () => Promise.all(rejoined.map((one) => this.#recordRejoined(term, one)));
    const silent = peers.filter(
      ({ id, lastContactMs }) => id !== self && (lastContactMs ?? Infinity) > limits.nodeUnknownMs,
    );
    const formers = this.#takeDue(term, away, nowMs);
    if (silent.length + formers.length === 0) return undefined;
    return () =>
      Promise.all([
        ...silent.map(({ api }) => this.attempt(() => sides.compareWith(api))), // R1
        ...formers.map((former) => this.attempt(() => this.#call(term, former))),
      ]);
  }

  /** The former peers to call now. */
  #takeDue(term: number, away: readonly AwayPeer[], nowMs: number): readonly AwayPeer[] {
    const open = away.filter(({ gaveWayAt }) => gaveWayAt === undefined);
    const kept = open.filter(({ isRemoved }) => !isRemoved);
    const calls = [term, this.#options.sides.own?.takeover.id, ...kept.map(({ api }) => api)].join(' ');
    if (!this.#isCallDue(calls, nowMs)) return [];
    this.#calledMs = nowMs;
    if (nowMs < this.#removedDueMs) return kept;
    this.#removedDueMs = nowMs + removedWaitMs; // R3
    return open;
  }

  /** R2. `calls`: a text that changes with the peers to call, and with what they are offered. */
  #isCallDue(calls: string, nowMs: number): boolean {
    if (calls !== this.#lastCalls) this.#quietSinceMs = nowMs;
    this.#lastCalls = calls;
    const silenceMs = nowMs - Math.max(this.#quietSinceMs, this.#options.sides.askedMs);
    return nowMs - this.#calledMs >= Math.min(silenceMs * waitShare, waitMaxMs);
  }

  async #call(term: number, { name, api, refusedAt }: AwayPeer): Promise<void> {
    const { peer, sides, clock } = this.#options;
    const offered = sides.own?.takeover;
    const reply = await sides.compareWith(api);
    if (reply === undefined || offered === undefined) return;
    this.#quietSinceMs = clock.monotonicMs();
    if (reply.hasGivenWay)
      await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: name, step: 'gave-way' });
    else if (refusedAt === undefined && isRefusal(reply, offered))
      await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: name, step: 'refused' });
  }

  async #recordRejoined(term: number, { name }: AwayPeer): Promise<void> {
    const { peer, sides } = this.#options;
    // A user who lets a rival rejoin has chosen.
    if (rivalOf(peer.view)?.peer === name)
      await peer.proposeAsLeader(term, { kind: 'takeover.record', signed: sides.overrule() });
    await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: name, step: 'rejoined' });
  }
}
