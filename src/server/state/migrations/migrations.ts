// The migrations of the state: what the entry that raises the feature level does to existing rows (src/model/level.ts).
// M1. A running cluster rises by one level. A recovery or restore of older data rises by several in one entry (offline/migrate.ts).
// M2. A migration is never deleted, because a backup of any release must open.

import type { Overlay } from '../overlay.ts';
import { migrateToLevel2 } from './to-level-2.ts';
import { migrateToLevel3 } from './to-level-3.ts';
import { migrateToLevel4 } from './to-level-4.ts';
import { migrateToLevel5 } from './to-level-5.ts';
import { migrateToLevel6 } from './to-level-6.ts';

const migrations: Readonly<Record<number, (overlay: Overlay) => void>> = {
  2: migrateToLevel2,
  3: migrateToLevel3,
  4: migrateToLevel4,
  5: migrateToLevel5,
  6: migrateToLevel6,
};

/** Activates `level`, and runs the migration of each level above the active one. */
export function migrateRows(overlay: Overlay, level: number): void {
  overlay.raiseLevel(level);
  for (let next = overlay.level + 1; next <= level; next += 1) migrations[next]?.(overlay);
}
