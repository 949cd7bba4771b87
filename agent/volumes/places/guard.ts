// What the code that reads and writes a place asks before each use. The agent's guard is place.ts.

import { findIdentity } from './identity.ts';

export interface PlaceGuard {
  /** Why the files in the directory are not those of the place, if so. They then count as absent. */
  obstacle(): string | undefined;
  /** Precedes each change. Throws the obstacle. */
  use(): void;
}

/**
 * For the copier, whose memory describes the directory that it was started on. `stamp`: see `Found`; an agent before 0.4.0 passes none.
 * `onChanged` must end the process.
 */
export function guardOfCopier(root: string, stamp: string | undefined, onChanged: () => never): PlaceGuard {
  const use = (): undefined => {
    if (stamp === undefined) return;
    const found = findIdentity(root);
    if (found.kind !== 'identified' || found.stamp !== stamp) onChanged();
  };
  return { obstacle: use, use };
}
