// Decides when the state needs a backup. The times are in the state, so restarts and elections do not shift them.

import { hash128 } from '../../lib/hash.ts';
import { tableNames } from '../../model/kinds.ts';
import type { Backup } from '../../model/objects.ts';
import { newestFirst } from '../../model/state-backups.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { View } from '../../server/state/view.ts';
import { stateBackupLimits } from './limits.ts';
import { stateBackupModel } from './schema.ts';

/** Whether a changed state gets a daily backup now. A new target does not wait for the next day. */
export function isDue(view: View, wallMs: number, uptimeMs: number): boolean {
  if (view.level < stateBackupModel.commands['stateBackup.begin']) return false;
  const backups = newestFirst(view.table('backup').values());
  const { state, copies = [] } = backups[0]?.status ?? {};
  if (state === 'running') return false;
  const daily = backups.find(({ spec }) => spec.reason === 'daily');
  const isSettled = uptimeMs >= stateBackupLimits.settleMs;
  if (daily === undefined) return isSettled;
  const hasNewTarget = [...view.table('backupTarget').values()].some(
    ({ metadata }) => !copies.some(({ kind, name }) => kind === 'target' && name === metadata.name),
  );
  // A backup far in the future, from a leader whose clock was ahead, must not suspend the next ones.
  const apartMs = Math.abs(wallMs - Date.parse(daily.metadata.createdAt));
  return (hasNewTarget && isSettled) || apartMs >= stateBackupLimits.periodMs;
}

export function beginCommand(
  peer: Pick<ControlPlane, 'view' | 'cluster'>,
  reason: Backup['spec']['reason'],
): CommandOf<'stateBackup.begin'> {
  const voters = peer
    .cluster()
    .peers.flatMap(({ id, voter }) => (voter ? [id] : []))
    .toSorted();
  return { fingerprint: fingerprintOf(peer.view, voters), kind: 'stateBackup.begin', reason, voters };
}

/** Leaves out what elections and backups themselves write: the log index, events, the audit and the backups. */
function fingerprintOf(view: View, voters: readonly string[]): string {
  const { security, queues } = view;
  const tables = tableNames
    .filter((name) => name !== 'backup' && name !== 'event')
    .map((name) => {
      const versions = Array.from(view.table(name).values(), ({ metadata }) =>
        Number(metadata.resourceVersion),
      );
      return [versions.length, versions.reduce((a, b) => Math.max(a, b), 0)];
    });
  return hash128(
    JSON.stringify([
      voters,
      tables,
      security.cluster?.mode,
      security.cluster?.secrets.map(({ generation }) => generation),
      security.credentials().map(({ key, expires }) => [key, expires]),
      security.secrets().map(({ key }) => key),
      queues.names().map((name) => [name, queues.counts(name), queues.messages(name, 'ready').at(-1)?.id]),
    ]),
  );
}
