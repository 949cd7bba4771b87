// Raises the active feature level. The leader proposes this once every member supports it
// (src/model/level.ts).

import type { ApplyResult } from '../../../model/command.ts';
import { holdsLevel, upgradeName } from '../../../model/level.ts';
import { migrateRows } from '../migrations/migrations.ts';
import type { Overlay } from '../overlay.ts';
import { type CommandOf, stale } from './validate.ts';

export function raiseLevel(overlay: Overlay, { level }: CommandOf<'level.raise'>): ApplyResult {
  if (level <= overlay.level) return stale(`level ${overlay.level} is active already`);
  if (holdsLevel(overlay.get('upgrade', upgradeName))) return stale('an upgrade holds the level');
  migrateRows(overlay, level);
  return { kind: 'done' };
}
