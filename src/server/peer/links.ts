// The connected peers, their handshakes, and the time of the last message from each.
// K1. There is at most one live link per peer id. The handshake of an older incarnation is dropped with its
//     link.

import type { ClusterId, PeerId, StoreId } from '../../../raft/types.ts';
import { limits } from '../../lib/limits.ts';
import type { PeerIdentity } from './ports.ts';

export class Links {
  readonly #up = new Map<StoreId, PeerIdentity>();
  readonly #heardMs = new Map<StoreId, number>();
  /** Why the last handshake failed, by peer, until one succeeds. */
  readonly #refusals = new Map<PeerId, string>();

  up(identity: PeerIdentity, nowMs: number): void {
    this.#up.set(identity.storeId, identity);
    this.#heardMs.set(identity.storeId, nowMs);
    this.#refusals.delete(identity.peerId);
  }

  /** It was refused, or refused us. */
  refused(peerId: PeerId, reason: string): void {
    if (this.#refusals.size >= limits.refusalsToldMax) this.#refusals.clear();
    this.#refusals.set(peerId, reason);
  }

  /** The last reported reason why there is no link to it. */
  refusal(peerId: PeerId): string | undefined {
    return this.#refusals.get(peerId);
  }

  /** False when a newer incarnation of that store has taken the link's place. */
  down(storeId: StoreId, incarnation: number): boolean {
    if (this.#up.get(storeId)?.incarnation !== incarnation) return false;
    return this.#up.delete(storeId);
  }

  heard(storeId: StoreId, nowMs: number): void {
    this.#heardMs.set(storeId, nowMs);
  }

  identity(storeId: StoreId): PeerIdentity | undefined {
    return this.#up.get(storeId);
  }

  storeIds(): readonly StoreId[] {
    return [...this.#up.keys()];
  }

  identities(): readonly PeerIdentity[] {
    return [...this.#up.values()];
  }

  /** The highest epoch that a connected peer of that cluster reports. */
  highestEpoch(clusterId: ClusterId): number {
    const members = this.identities().filter(({ genesis }) => genesis?.clusterId === clusterId);
    return Math.max(0, ...members.map(({ epoch }) => epoch));
  }

  /** Monotonic milliseconds; undefined if it has had no contact in this run. */
  lastHeardMs(storeId: StoreId): number | undefined {
    return this.#heardMs.get(storeId);
  }
}
