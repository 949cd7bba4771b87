// The leader compares takeovers with the peers that may be on another side, and records the return of former peers.
//
// R1. It calls each former peer until that has given way or is removed. It also calls each member that is out of contact, which may have
//     taken over and removed this peer.
// R2. The calls become rarer while none responds, so the end of a split is noticed late by only a small part of its length.
//     A request from any machine, such as an agent that boots, ends the wait.

import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import { type AwayPeer, awayPeersOf } from '../../model/takeover.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { Peer } from '../../server/peer/peer.ts';
import { compareMs, type Sides } from './sides.ts';

/** R2: the wait between calls, as a share of the silence so far. */
const waitShare = 0.05;
const waitMaxMs = 60_000;
const takeoverLevel = 5;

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
  /** When a peer last responded, or the calls last changed. */
  #quietSinceMs = 0;
  #lastCalls = '';

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { peer, sides, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#dueMs || peer.view.level < takeoverLevel) return undefined;
    this.#dueMs = nowMs + compareMs;
    const { self, peers } = peer.cluster();
    const away = awayPeersOf(peer.view);
    const rejoined = away.filter(({ name }) => peers.some(({ id }) => id === name));
    if (rejoined.length > 0) return () => Promise.all(rejoined.map((one) => this.#recordRejoined(term, one)));
    // R1
    const formers = away.filter(({ gaveWayAt, isRemoved }) => gaveWayAt === undefined && !isRemoved);
    const silent = peers.filter(
      ({ id, lastContactMs }) => id !== self && (lastContactMs ?? Infinity) > limits.nodeUnknownMs,
    );
    const apis = [...formers, ...silent].map(({ api }) => api);
    if (!this.#isCallDue([term, sides.own?.takeover.id, ...apis].join(' '), nowMs) || apis.length === 0)
      return undefined;
    this.#calledMs = nowMs;
    const call = (api: string): Promise<void> =>
      this.attempt(() =>
        this.#call(
          term,
          api,
          formers.find((one) => one.api === api),
        ),
      );
    return () => Promise.all(apis.map(call));
  }

  /** R2. `calls`: a text that changes with the peers to call, and with what they are offered. */
  #isCallDue(calls: string, nowMs: number): boolean {
    if (calls !== this.#lastCalls) this.#quietSinceMs = nowMs;
    this.#lastCalls = calls;
    const silenceMs = nowMs - Math.max(this.#quietSinceMs, this.#options.sides.askedMs);
    return nowMs - this.#calledMs >= Math.min(silenceMs * waitShare, waitMaxMs);
  }

  async #call(term: number, api: string, former: AwayPeer | undefined): Promise<void> {
    const { peer, sides, clock } = this.#options;
    const reply = await sides.compareWith(api);
    if (reply !== undefined) this.#quietSinceMs = clock.monotonicMs();
    if (former !== undefined && reply?.hasGivenWay === true)
      await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: former.name, step: 'gave-way' });
  }

  async #recordRejoined(term: number, { name }: AwayPeer): Promise<void> {
    const { peer, sides } = this.#options;
    // A user who lets a rival rejoin has chosen.
    if (peer.view.security.takeover?.rival?.peer === name)
      await peer.proposeAsLeader(term, { kind: 'takeover.record', signed: sides.overrule() });
    await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: name, step: 'rejoined' });
  }
}
