// Disk and state statistics of each peer, collected by the leader for `GET /api/cluster/stats` and watches.
// Owns: the last response of each peer. The leader polls only while a client requests the stats, and does not
// wait: each request returns the responses to the previous one.

import type { Member, PeerId, StoreId } from '../../../raft/types.ts';
import type { PeerStats } from '../../protocol/api/watch.ts';
import type { LogStore, PeerMessage } from './ports.ts';

/** The sender's own stats; `asks` requests those of the receiver. Its kind and field keep the names that released builds send. */
export interface PeerStatsMessage {
  readonly kind: 'figures';
  readonly figures: PeerStats;
  readonly asks: boolean;
}

export interface PeerStatsExchangeOptions {
  readonly self: PeerId;
  readonly own: () => PeerStats;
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

export class PeerStatsExchange {
  readonly #options: PeerStatsExchangeOptions;
  readonly #received = new Map<StoreId, PeerStats>();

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

  onMessage(from: StoreId, { figures, asks }: PeerStatsMessage): void {
    this.#received.set(from, figures);
    if (asks) this.#send(from, false);
  }

  onLinkDown(storeId: StoreId): void {
    this.#received.delete(storeId);
  }

  #send(to: StoreId, asks: boolean): void {
    this.#options.send(to, { kind: 'figures', figures: this.#options.own(), asks });
  }
}
