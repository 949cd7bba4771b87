// Raises the active feature level. The leader proposes this once every member supports it
// (src/model/level.ts).

import type { ApplyResult } from '../../../model/command.ts';
import { holdsLevel, upgradeName } from '../../../model/level.ts';
import type { Overlay } from '../overlay.ts';
import { beginBindings } from './binding.ts';
import { beginMaintenance } from './maintenance.ts';
import { beginPaths } from './node.ts';
import { inheritAtUpgrade } from './privileges.ts';
import { beginHolds } from './suspension.ts';
import { labelMachineTokens } from './token.ts';
import { inheritTrust } from './trust.ts';
import { type CommandOf, stale } from './validate.ts';

export function raiseLevel(overlay: Overlay, { level }: CommandOf<'level.raise'>): ApplyResult {
  if (level <= overlay.level) return stale(`level ${overlay.level} is active already`);
  if (holdsLevel(overlay.get('upgrade', upgradeName))) return stale('an upgrade holds the level');
  if (overlay.level < 2) beginMaintenance(overlay);
  if (overlay.level < 3 && level >= 3) {
    beginBindings(overlay);
    labelMachineTokens(overlay);
    inheritAtUpgrade(overlay);
  }
  overlay.raiseLevel(level);
  if (overlay.level < 4) inheritTrust(overlay);
  if (overlay.level < 4 && level >= 4) beginPaths(overlay);
  if (overlay.level < 5 && level >= 5) beginHolds(overlay);
  return { kind: 'done' };
}
