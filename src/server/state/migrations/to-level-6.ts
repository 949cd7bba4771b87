// The migration to level 6. Share leases follow from the new level by themselves (src/features/share-leases/apply.ts).

import { forgetLostBackups } from '../apply/lost-backups.ts';
import type { Overlay } from '../overlay.ts';
import { migrateComposeLifecycle } from './compose-lifecycle.ts';
import { grantMounts } from './grant-mounts.ts';
import { keepOriginals } from './kept-originals.ts';
import { migrateNetworks } from './networks-of-level-6.ts';
import { recordRouteFiles } from './route-files.ts';

export function migrateToLevel6(overlay: Overlay): void {
  forgetLostBackups(overlay);
  grantMounts(overlay);
  keepOriginals(overlay);
  migrateNetworks(overlay);
  recordRouteFiles(overlay);
  migrateComposeLifecycle(overlay);
}
