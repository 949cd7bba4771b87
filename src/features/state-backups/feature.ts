// Backups of the cluster's state, daily and with those of volumes, on each voter and at the backup targets.

import { join } from 'node:path';
import { youngBackups } from '../../model/state-backups.ts';
import type { Feature, FeatureHost } from '../../server/feature.ts';
import type { RowChange } from '../../server/state/view.ts';
import { openBackupFile } from './download.ts';
import { BackupFiles } from './files.ts';
import { stateBackupLimits } from './limits.ts';
import { stateBackupRoutes, stateBackupSpec } from './routes.ts';
import { coversLaterVolumes } from './schedule.ts';
import { uploadBackup } from './upload.ts';
import { BackupWorker } from './worker.ts';

export const stateBackupFeature = {
  spec: stateBackupSpec,
  start: (host) => {
    const { id, peer, dataDir, clock, logError } = host;
    const stopping = new AbortController();
    const { signal } = stopping;
    const worker = new BackupWorker({
      id,
      peer,
      clock,
      signal,
      store: async (backup, { kind, name }) => {
        const files = new BackupFiles(join(dataDir, 'backups', peer.view.clusterId), clock);
        if (kind === 'peer')
          return files.store(
            backup,
            currentState(host, signal),
            youngBackups(peer.view.table('backup').values()),
          );
        // The targets get their copies even if the leader's disk has no room for its own.
        const read = (): AsyncIterable<Uint8Array> => files.read(backup) ?? currentState(host, signal);
        return uploadBackup(host, { backup, target: name, read, signal });
      },
      onError: logError('failed to back up the state'),
    });
    const wake = (): void => void worker.wake();
    const timer = setInterval(wake, stateBackupLimits.lookMs);
    const unsubscribe = peer.onChanges((_index, changes) => {
      if (changes.some(isOfBackup)) clock.soon(wake);
    });
    host.onStop(() => {
      clearInterval(timer);
      unsubscribe();
      stopping.abort();
      return worker.wake();
    });
    return { routes: stateBackupRoutes(), ports: { coversLaterVolumes } };
  },
} satisfies Feature;

const lastBackupOf = (row: RowChange['after']): string | undefined =>
  row?.kind === 'Volume' ? row.status.backup?.snapshot : undefined;

const isOfBackup = ({ before, after }: RowChange): boolean =>
  after?.kind === 'Backup' || lastBackupOf(before) !== lastBackupOf(after);

async function* currentState(
  { peer, ports }: FeatureHost,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { content, close } = await openBackupFile(peer, ports().archives);
  try {
    for await (const piece of content) {
      signal.throwIfAborted();
      yield piece;
    }
  } finally {
    await close();
  }
}
