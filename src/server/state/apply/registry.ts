// Passes each command of a feature to the feature that declared it.

import { unreachable } from '../../../lib/assert.ts';
import { mergeParts } from '../../../lib/merge-parts.ts';
import type { ApplyResult, FeatureCommand } from '../../../model/command.ts';
import type { SectionName } from '../../../model/manifest/sections.ts';
import type { CommandRoles } from '../command-roles.ts';
import type { Applier, Appliers, FeatureState, SectionApplier } from '../feature.ts';
import * as features from '../features.ts';
import type { Overlay } from '../overlay.ts';
import type { View } from '../view.ts';
import { dropUnusedFileKeys } from './file-keys.ts';
import { joinApps } from './joined-apps.ts';
import { dropVersionsOfDeleted } from './kept-values.ts';
import { recordScheduleZones } from './schedule-zones.ts';

/** Does not compile if a command in src/model/features.ts has no apply function. */
const appliers: Appliers<FeatureCommand> = mergeParts(features, 'appliers');

const sections: Readonly<Record<SectionName, SectionApplier>> = mergeParts(features, 'sections');

export const sectionAppliers: readonly SectionApplier[] = Object.values(sections);

/** Does not compile if a command that a user can send has no role. */
export const featureRoles: CommandRoles<FeatureCommand> = mergeParts(features, 'roles');

const states: readonly (Pick<FeatureState<FeatureCommand>, 'afterCommand'> & {
  readonly appliers: object;
})[] = Object.values(features);

export function applyFeatureCommand(overlay: Overlay, command: FeatureCommand): ApplyResult {
  if (!Object.hasOwn(appliers, command.kind)) return unreachable(command as never);
  const apply = appliers[command.kind] as Applier<FeatureCommand>;
  return apply(overlay, command, sectionAppliers);
}

export function afterCommand(overlay: Overlay, before: View): void {
  joinApps(overlay);
  for (const state of states) state.afterCommand?.(overlay, before);
  recordScheduleZones(overlay);
  dropUnusedFileKeys(overlay);
  dropVersionsOfDeleted(overlay);
}
