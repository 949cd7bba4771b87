// Starts and cancels the upgrade of the cluster, and records its progress.

import type { ApplyResult } from '../../model/command.ts';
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
import { isRunning, type Upgrade, type UpgradeCommand } from './schema.ts';

export const upgradeState = {
  appliers: {
    'upgrade.start': startUpgrade,
    'upgrade.delete': deleteUpgrade,
    'upgrade.report': reportUpgrade,
  },
  roles: { 'upgrade.start': 'admin', 'upgrade.delete': 'admin' },
} satisfies FeatureState<UpgradeCommand>;

function startUpgrade(overlay: Overlay, { spec }: CommandOf<'upgrade.start'>): ApplyResult {
  const last = overlay.get('upgrade', upgradeName);
  if (isRunning(last)) return refused('CONFLICT', ['upgrade-running']);
  if (overlay.level > spec.level) return refused('CONFLICT', ['level-too-high', overlay.level]);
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

function deleteUpgrade(overlay: Overlay, command: CommandOf<'upgrade.delete'>): ApplyResult {
  const existing = overlay.get('upgrade', command.name);
  if (existing === undefined) return notFound('Upgrade', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  // Without a confirmation that machine returns to its previous release, so the level must not rise meanwhile.
  if (existing.status.current !== undefined)
    return refused('CONFLICT', ['machine-switching', existing.status.current.name]);
  overlay.delete(existing);
  return { kind: 'deleted' };
}

function reportUpgrade(
  overlay: Overlay,
  { resourceVersion, status }: CommandOf<'upgrade.report'>,
): ApplyResult {
  const existing = overlay.get('upgrade', upgradeName);
  if (existing?.metadata.resourceVersion !== resourceVersion) return stale('the upgrade has changed');
  overlay.put('upgrade', { ...existing, status });
  return { kind: 'done' };
}
