// The port for the last known addresses of other peers, which survive restarts (address-book.ts).

import type { Place } from '../../../../raft/types.ts';

/** Addresses that a member announced. */
export interface HeardPlace extends Place {
  /** Its addresses in the configuration at that time. */
  readonly insteadOf: Pick<Place, 'api' | 'raft'>;
}

export interface SavedPlaces {
  /** As of the start. */
  readonly places: readonly HeardPlace[];
  /** Replaces all of them in the background. A failure is only logged. */
  save(places: readonly HeardPlace[]): void;
}
