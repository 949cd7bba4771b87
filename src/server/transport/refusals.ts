// Refusals: counted each time, and reported once for each peer and reason until that peer is accepted.
// A refused peer comes back every second, and must not flood the log. Its reasons may alternate, because both sides dial, and each
// may try several addresses.

import type { PeerId } from '../../../raft/types.ts';
import { limits } from '../../lib/limits.ts';
import { transportLimits } from './limits.ts';

/**
 * The refusal of a peer that dials back (tcp-transport.ts). It is only a symptom of the missing link, and
 * must not hide the cause.
 */
const isWrongDirection = (reason: string): boolean => reason.endsWith(', not the reverse');

export class Refusals {
  /** The reported reasons by peer, both oldest first. Unnamed peers share one place. */
  readonly #reported = new Map<PeerId | undefined, readonly string[]>();
  #count = 0;

  /** Since the start, reported or not. */
  get count(): number {
    return this.#count;
  }

  /** True when the refusal is to be reported. */
  add(peerId: PeerId | undefined, reason: string): boolean {
    this.#count += 1;
    const reasons = this.#reported.get(peerId) ?? [];
    if (reasons.includes(reason) || (reasons.length > 0 && isWrongDirection(reason))) return false;
    this.#reported.delete(peerId);
    this.#reported.set(peerId, [...reasons, reason].slice(-transportLimits.refusalReasonsMax));
    for (const oldest of this.#reported.keys()) {
      if (this.#reported.size <= limits.refusalsToldMax) break;
      this.#reported.delete(oldest);
    }
    return true;
  }

  /** The peer was accepted: a later refusal is reported again. */
  forget(peerId: PeerId): void {
    this.#reported.delete(peerId);
  }
}
