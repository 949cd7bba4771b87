// Disk and state statistics of each peer, collected by the leader for `GET /api/cluster/stats` and watches.
// Owns: the last response of each peer. The leader polls only while a client requests the stats, and does not
// wait: each request returns the responses to the previous one. The responses also show how far the peers' clocks differ.

import type { Member, PeerId, StoreId } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { PeerStats } from '../../protocol/api/watch.ts';
import type { LogStore, PeerMessage, PeerStatsMessage } from './ports.ts';

export interface PeerStatsExchangeOptions {
  readonly self: PeerId;
  readonly own: () => PeerStats;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  /** The peers that this peer has links to. */
  readonly linked: () => readonly StoreId[];
  readonly members: () => readonly Member[];
  readonly send: (to: StoreId, message: PeerMessage) => boolean;
}

/** Of this peer. */
export function statsOf(log: Pick<LogStore, 'stats'>, state: { readonly appliedIndex: number }): PeerStats {
  const { bytes, syncP99Ms } = log.stats();
  return { fsyncP99Ms: syncP99Ms ?? null, logBytes: bytes, appliedIndex: state.appliedIndex };
}

/** How often the leader asks for the time of a peer, while it needs that. */
const clockEveryMs = 15_000;

export class PeerStatsExchange {
  readonly #options: PeerStatsExchangeOptions;
  readonly #received = new Map<StoreId, PeerStats>();
  /** The wall clock of each peer minus this peer's monotonic one. */
  readonly #clockBases = new Map<StoreId, number>();
  #clocksAskedMs = -Infinity;

  constructor(options: PeerStatsExchangeOptions) {
    this.#options = options;
  }

  /** The last stats of all linked peers, by peer id. Also requests new ones. */
  look(): Record<string, PeerStats> {
    const { self, own, linked, members } = this.#options;
    const all: Record<string, PeerStats> = { [self]: own() };
    for (const storeId of linked()) {
      this.#send(storeId, true);
      const member = members().find((one) => one.storeId === storeId);
      const heard = this.#received.get(storeId);
      if (member !== undefined && heard !== undefined) all[member.peerId] = heard;
    }
    return all;
  }

  /** How far the wall clock of a peer was ahead of this one's at its last response. Also requests a new one from time to time. */
  aheadMsOf(peerId: string): number | undefined {
    const { clock, linked, members } = this.#options;
    if (clock.monotonicMs() - this.#clocksAskedMs >= clockEveryMs) {
      this.#clocksAskedMs = clock.monotonicMs();
      for (const storeId of linked()) this.#send(storeId, true);
    }
    const storeId = members().find((one) => one.peerId === peerId)?.storeId;
    const baseMs = storeId === undefined ? undefined : this.#clockBases.get(storeId);
    return baseMs === undefined ? undefined : baseMs + clock.monotonicMs() - clock.wallMs();
  }

  onMessage(from: StoreId, { figures, asks, wallMs }: PeerStatsMessage): void {
    this.#clockBases.set(from, wallMs - this.#options.clock.monotonicMs());
    this.#received.set(from, figures);
    if (asks) this.#send(from, false);
  }

  onLinkDown(storeId: StoreId): void {
    this.#received.delete(storeId);
    this.#clockBases.delete(storeId);
  }

  #send(to: StoreId, asks: boolean): void {
    const { send, own, clock } = this.#options;
    send(to, { kind: 'figures', figures: own(), asks, wallMs: Math.max(0, Math.floor(clock.wallMs())) });
  }
}
