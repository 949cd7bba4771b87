// Decides when the state needs a backup. The times are in the state, so restarts and elections do not shift them.
//
// The first daily backup waits until the leader has run for 15 minutes, and a failed copy is retried every 10 minutes. A backup
// follows that of a volume if objects or images have changed, a volume has moved, or it is the first.

import { hash128 } from '../../lib/hash.ts';
import { type TableName, tableNames } from '../../model/kinds.ts';
import type { Backup } from '../../model/objects.ts';
import { storingPeers } from '../../model/scheduling/witness.ts';
import { newestFirst } from '../../model/state-backups.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { View } from '../../server/state/view.ts';
import { stateBackupLimits } from './limits.ts';

/** Whether a changed state gets a daily backup now. A new target does not wait for the next day. */
export function isDue(view: View, wallMs: number, uptimeMs: number): boolean {
  const backups = newestFirst(view.table('backup').values());
  const { state, copies = [] } = backups[0]?.status ?? {};
  if (state === 'running') return false;
  const daily = backups.find(({ spec }) => spec.reason === 'daily');
  const isSettled = uptimeMs >= stateBackupLimits.settleMs;
  // This backup also tells the other side of a takeover what to keep (T3 of src/model/volumes/sides.ts).
  const isTakenOver = view.security.takeover?.own?.takeover.clusterId === view.clusterId;
  if (daily === undefined) return isSettled || (isTakenOver && uptimeMs >= stateBackupLimits.afterTakeoverMs);
  const hasNewTarget = [...view.table('backupTarget').values()].some(
    ({ metadata }) => !copies.some(({ kind, name }) => kind === 'target' && name === metadata.name),
  );
  // A backup far in the future, from a leader whose clock was ahead, must not suspend the next ones.
  const apartMs = Math.abs(wallMs - Date.parse(daily.metadata.createdAt));
  return (hasNewTarget && isSettled) || apartMs >= stateBackupLimits.periodMs;
}

/** Identifies the last backups of the volumes, if one of them is later than the last backup of the state. */
export function laterVolumeBackups(view: View): string | undefined {
  const [newest] = newestFirst(view.table('backup').values());
  if (newest?.status.state === 'running') return undefined;
  const later = [...view.table('volume').values()].flatMap(({ status: { backup, results = [] } }) => {
    const { time = '' } = results.find(({ kind, error }) => kind === 'backup' && error === undefined) ?? {};
    return backup !== undefined && time > (newest?.metadata.createdAt ?? '') ? backup.snapshot : [];
  });
  return later.length === 0 ? undefined : later.join();
}

/** Whether volumes were backed up after the last backup of the state, and that still has the current definitions. So none follows them. */
export function coversLaterVolumes(view: View): boolean {
  const [newest] = newestFirst(view.table('backup').values());
  return laterVolumeBackups(view) !== undefined && definitionsOf(view) === newest?.spec.definitions;
}

export function beginCommand(
  peer: Pick<ControlPlane, 'view' | 'cluster'>,
  reason: Backup['spec']['reason'],
): CommandOf<'stateBackup.begin'> {
  const { peers } = peer.cluster();
  // The second of two machines does not vote, but is the only other place.
  const places = peers.length === 2 ? peers.filter(({ witness }) => !witness) : storingPeers(peers);
  const voters = places.map(({ id }) => id).toSorted();
  const { view } = peer;
  const definitions = { definitions: definitionsOf(view) };
  return {
    ...definitions,
    fingerprint: fingerprintOf(view, voters),
    kind: 'stateBackup.begin',
    reason,
    voters,
  };
}

/** Their specs follow from the cluster's own work, or are not needed to run the apps. */
const derivedTables: ReadonlySet<TableName> = new Set([
  'assignment',
  'run',
  'event',
  'backup',
  'modelUsage',
  'silence',
]);

/**
 * Covers what users have defined, the images of revisions, where the volumes and their backups are, and their losses. No job,
 * autoscaling or further backup changes it.
 */
function definitionsOf(view: View): string {
  const objects = tableNames
    .filter((name) => name !== 'service' && !derivedTables.has(name))
    .map((name) =>
      Array.from(view.table(name).values(), ({ metadata }) => [metadata.uid, metadata.generation]),
    );
  const services = Array.from(view.services.values(), ({ metadata, spec, status }) => [
    metadata.uid,
    spec.scale === undefined ? metadata.generation : { ...spec, replicas: 0 },
    status.revision,
    view.revisionsOf(metadata.name).at(-1)?.image?.id,
  ]);
  const places = Array.from(view.table('volume').values(), ({ status }) => [
    status.epoch,
    status.backup?.target,
    ...(status.losses ?? []),
  ]);
  return hash128(JSON.stringify([objects, services, places]));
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
