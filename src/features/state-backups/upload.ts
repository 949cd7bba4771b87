// Sends a backup to a target through an agent: peers need neither restic nor access to the target.

import { messageOf } from '../../lib/errors.ts';
import type { Backup } from '../../model/objects.ts';
import type { BackupCopy } from '../../model/state-backups.ts';
import { sealBackup, stateRepository } from '../../platform/pki/sealed-backup.ts';
import {
  slotWait,
  type StateOrder,
  type StateStep,
  stateUploadMs,
  uploadState,
} from '../../protocol/agent/backup-orders.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { backupListsOf } from '../volume-backups/lists.ts';
import { sealedRepository } from '../volume-backups/repositories.ts';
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
  const { targets } = backupListsOf(host);
  let nodes = targets.connected();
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
  host: FeatureHost,
  { backup: { metadata, spec }, target, read, signal }: Upload,
): Promise<Uploaded> {
  const { peer, agents, deliver } = host;
  const { view } = peer;
  const { targets } = backupListsOf(host);
  const recoveryKey = view.security.cluster?.recoveryKey;
  if (recoveryKey === undefined) throw new Error('the cluster has no recovery key');
  const { name } = stateRepository(recoveryKey);
  const row = view.table('backupTarget').get(target);
  const repository = sealedRepository({ view, deliver }, { node, target, volume: name });
  if (row === undefined || repository === undefined)
    throw new Error('the target or its secrets are not available');
  const keepsAll =
    [...view.table('volume').values()].some(
      ({ spec: { backup } }) => backup?.to === target && backup.keep === 'off',
    ) || targets.isChecked(repository.location);
  const order = {
    repository,
    clusterId: view.clusterId,
    name: metadata.name,
    reason: spec.reason,
    time: metadata.createdAt,
    keep: keepsAll ? stateBackupLimits.keepAll : stateBackupLimits.keep[spec.reason],
  };
  const error = await sendPieces({ agents, node, signal }, sealBackup(recoveryKey, read()), order);
  const location = `${repository.location}, from ${node}`;
  await targets.report(row, { stateRepository: name });
  return {
    location,
    ...(error !== undefined && { retentionError: error.slice(0, stateBackupLimits.errorCharsMax) }),
  };
}

/**
 * Waits for each piece to be acknowledged, so that the session stays responsive, and resolves when the target has the backup.
 * Calls must not overlap. Returns why old backups were not removed.
 */
async function sendPieces(
  { agents, node, signal }: { readonly agents: Agents; readonly node: string; readonly signal: AbortSignal },
  pieces: AsyncIterable<string>,
  order: StateOrder,
): Promise<string | undefined> {
  const send = async (step: StateStep, extraMs = 0): Promise<string | undefined> => {
    signal.throwIfAborted();
    const response = await agents.call(node, uploadState, { step }, { extraMs, signal });
    const error = response === undefined ? noResponse : response.error;
    if (error !== undefined) throw new Error(error);
    return response?.retentionError;
  };
  let offset = 0;
  for await (const text of pieces) {
    await send({ offset, text });
    offset += text.length;
  }
  return send({ offset, order }, stateUploadMs + slotWait.background.extraMs);
}
