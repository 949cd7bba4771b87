// Sends a backup to a target through an agent: peers need neither restic nor access to the target.

import { messageOf } from '../../lib/errors.ts';
import type { Backup } from '../../model/objects.ts';
import type { BackupCopy } from '../../model/state-backups.ts';
import { targetLevel } from '../../model/volumes/targets.ts';
import { sealBackup, stateRepository } from '../../platform/pki/sealed-backup.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { sealedRepository, verifiesTargets } from '../volume-backups/repositories.ts';
import { stateBackupLimits } from './limits.ts';

interface Upload {
  readonly backup: Backup;
  readonly target: string;
  readonly read: () => AsyncIterable<Uint8Array>;
  readonly signal: AbortSignal;
}

type Uploaded = Pick<BackupCopy, 'location' | 'retentionError'>;

/** Nodes that see the target are tried in the order of `connected`. */
export async function uploadBackup(host: FeatureHost, upload: Upload): Promise<Uploaded> {
  const { targets } = host.dispatcher.backups;
  const connected = targets.connected();
  // An agent of 0.3.0 would write to a share that is not mounted.
  const verifying = connected.filter((node) => verifiesTargets(host.peer.view, node));
  let nodes = verifying.length > 0 ? verifying : connected;
  let failure: string | undefined;
  for (let tries = 0; tries < stateBackupLimits.nodesMax; tries += 1) {
    const node = await targets.reach(upload.target, nodes).catch((error: unknown) => {
      throw failure === undefined ? error : new Error(failure);
    });
    try {
      return await uploadThrough(node, host, upload);
    } catch (error) {
      upload.signal.throwIfAborted();
      failure ??= `on ${node}, ${messageOf(error)}`;
      nodes = nodes.slice(nodes.indexOf(node) + 1);
    }
  }
  throw new Error(failure);
}

async function uploadThrough(
  node: string,
  { peer: { view }, dispatcher: { stateUploads, deliver, backups } }: FeatureHost,
  { backup: { metadata, spec }, target, read, signal }: Upload,
): Promise<Uploaded> {
  const recoveryKey = view.security.cluster?.recoveryKey;
  if (recoveryKey === undefined) throw new Error('the cluster has no recovery key');
  const { name } = stateRepository(recoveryKey);
  const row = view.table('backupTarget').get(target);
  const repository = sealedRepository({ view, deliver }, { node, target, volume: name });
  if (row === undefined || repository === undefined)
    throw new Error('the target or its secrets are not available');
  const isCurrent = view.level >= targetLevel;
  const keepsAll =
    [...view.table('volume').values()].some(
      ({ spec: { backup } }) => backup?.to === target && backup.keep === 'off',
    ) ||
    backups.targets.isChecked(repository.location) ||
    (isCurrent && !verifiesTargets(view, node)); // An agent of 0.3.0 would remove young backups.
  const order = {
    repository,
    clusterId: view.clusterId,
    name: metadata.name,
    reason: spec.reason,
    time: metadata.createdAt,
    keep: keepsAll ? stateBackupLimits.keepAll : stateBackupLimits.keep[spec.reason],
  };
  const error = await stateUploads.send(node, sealBackup(recoveryKey, read()), order, signal);
  const location = `${repository.location}, from ${node}`;
  if (!isCurrent) return { location };
  await backups.targets.report(row, { stateRepository: name });
  return {
    location,
    ...(error !== undefined && { retentionError: error.slice(0, stateBackupLimits.errorCharsMax) }),
  };
}
