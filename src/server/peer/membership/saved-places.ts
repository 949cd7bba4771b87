// The port for the last known addresses of other peers, which survive restarts (address-book.ts).

import type { Place } from '../../../../raft/types.ts';

/** Addresses that a member named itself. */
export interface HeardPlace extends Place {
  /** What the configuration said of it at that time. */
  readonly insteadOf: Pick<Place, 'api' | 'raft'>;
}

export interface SavedPlaces {
  /** As of the start. */
  readonly places: readonly HeardPlace[];
  /** Replaces all of them, soon; what fails is reported, and matters to nobody else. */
  save(places: readonly HeardPlace[]): void;
}
