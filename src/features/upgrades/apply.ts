// Starts and cancels the upgrade of the cluster, and records its progress.

import type { CommandResult } from '../../model/command.ts';
import { upgradeName } from '../../model/level.ts';
import {
  type CommandOf,
  notFound,
  refused,
  stale,
  unmetPrecondition,
} from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { alreadyRunning, isRunning, type Upgrade, type UpgradeCommand } from './schema.ts';

export const upgradeState = {
  appliers: {
    'upgrade.start': startUpgrade,
    'upgrade.delete': deleteUpgrade,
    'upgrade.report': reportUpgrade,
  },
  roles: { 'upgrade.start': 'admin', 'upgrade.delete': 'admin' },
} satisfies FeatureState<UpgradeCommand>;

function startUpgrade(overlay: Overlay, { spec }: CommandOf<'upgrade.start'>): CommandResult {
  const last = overlay.get('upgrade', upgradeName);
  if (isRunning(last)) return refused('CONFLICT', alreadyRunning);
  if (overlay.level > spec.level) {
    const hint = 'Only a backup from before the upgrade leads back.';
    return refused(
      'CONFLICT',
      `Feature level ${overlay.level} is active, which earlier releases cannot open. ${hint}`,
    );
  }
  const metadata = last?.metadata ?? overlay.metadata({ name: upgradeName, labels: {} });
  const upgrade: Upgrade = {
    kind: 'Upgrade',
    metadata,
    spec: { ...spec, attempt: (last?.spec.attempt ?? 0) + 1 },
    status: { state: 'preparing', done: [] },
  };
  overlay.put('upgrade', upgrade);
  return { kind: 'object', created: last === undefined, object: upgrade };
}

function deleteUpgrade(overlay: Overlay, command: CommandOf<'upgrade.delete'>): CommandResult {
  const existing = overlay.get('upgrade', command.name);
  if (existing === undefined) return notFound('Upgrade', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  // Without a confirmation that machine returns to its previous release, so the level must not rise meanwhile.
  if (existing.status.current !== undefined)
    return refused('CONFLICT', `${existing.status.current.name} is switching: retry when it has finished.`);
  overlay.delete(existing);
  return { kind: 'deleted' };
}

function reportUpgrade(
  overlay: Overlay,
  { resourceVersion, status }: CommandOf<'upgrade.report'>,
): CommandResult {
  const existing = overlay.get('upgrade', upgradeName);
  if (existing?.metadata.resourceVersion !== resourceVersion) return stale('the upgrade has changed');
  overlay.put('upgrade', { ...existing, status });
  return { kind: 'done' };
}
