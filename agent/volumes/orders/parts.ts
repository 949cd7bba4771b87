// The components of the volume reconciler. It creates them once, and passes them together to the functions in
// this directory.

import type { VolumeDirectories } from '../directories.ts';
import type { VolumeLayout } from '../layout.ts';
import type { Faults } from '../places/faults.ts';
import type { NamedDisks } from '../places/named-disks.ts';
import type { Place } from '../places/place.ts';
import type { CopierClient } from './copier-client.ts';
import type { Ownership } from './ownership.ts';
import type { SavedOrders } from './saved-orders.ts';
import type { Sizes } from './sizes.ts';

export interface VolumeParts {
  readonly place: Place;
  readonly disks: NamedDisks;
  readonly layout: VolumeLayout;
  readonly directories: VolumeDirectories;
  readonly orders: SavedOrders;
  readonly ownership: Ownership;
  readonly faults: Faults;
  readonly copier: CopierClient;
  readonly sizes: Sizes;
}
