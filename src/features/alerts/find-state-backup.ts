// Finds a backup of the cluster's state that has failed or does not finish, and old ones that cannot be removed.

import { newestFirst, placeOf } from '../../model/state-backups.ts';
import { isPeerDown } from './find-machines.ts';
import { type Facts, type Finding, withoutOutput } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

/** No volume can have the name of this subject. */
const about = { alert: 'backup-old', subject: 'cluster.state' };

export function findStateBackup({ view, cluster }: Facts): readonly Finding[] {
  const [newest] = newestFirst(view.table('backup').values());
  const peers = new Set(cluster.peers.map(({ id }) => id));
  const down = new Set(cluster.peers.filter(isPeerDown).map(({ id }) => id));
  const missing = (newest?.status.copies ?? []).filter(
    ({ kind, name, state }) =>
      state !== 'stored' &&
      (kind === 'peer' ? peers.has(name) : view.table('backupTarget').get(name) !== undefined),
  );
  if (missing.length === 0) return [];
  // A peer that is down has its own alert.
  if (missing.every(({ kind, name }) => kind === 'peer' && down.has(name)))
    return [{ kind: 'unknown', ...about }];
  const places = missing.map((copy) => `${placeOf(copy)} (${withoutOutput(copy.error ?? 'not finished')})`);
  const summary = `The last backup of the cluster's state is missing on ${places.join(', ')}.`;
  return [{ kind: 'problem', ...about, severity: 'warning', summary, forMs: builtInDelayMs.catchUp }];
}

export function findStateRetention({ view }: Facts): readonly Finding[] {
  const finished = newestFirst(view.table('backup').values()).find(
    ({ status }) => status.state !== 'running',
  );
  const copy = finished?.status.copies.find(({ retentionError }) => retentionError !== undefined);
  if (copy === undefined) return [];
  const summary = `Old backups of the cluster's state were not removed from ${placeOf(copy)}: ${withoutOutput(copy.retentionError ?? '')}`;
  const alert = 'backup-retention-failed';
  return [{ kind: 'problem', ...about, alert, severity: 'warning', summary, forMs: builtInDelayMs.status }];
}
