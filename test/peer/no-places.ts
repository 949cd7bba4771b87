// An address book that does not outlive its peer.

import type { SavedPlaces } from '../../src/server/peer/membership/saved-places.ts';

export const noPlaces: SavedPlaces = { places: [], save: () => undefined };
