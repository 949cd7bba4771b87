// The commands of backups.

import type { FeatureState } from '../../server/state/feature.ts';
import { applyTargets, deleteTarget } from './apply-targets.ts';
import type { BackupCommand } from './schema.ts';

export const backupState = {
  appliers: { 'backupTarget.delete': deleteTarget },
  sections: { backupTargets: applyTargets },
} satisfies FeatureState<BackupCommand>;
