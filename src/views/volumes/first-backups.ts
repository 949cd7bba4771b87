// The backups that a new target should get at once, so that no data waits for its schedule.

import type { OrionClient } from '../../client/client.ts';
import { groupBy } from '../../lib/group-by.ts';
import { hasBackupAt } from '../../model/volumes/targets.ts';

interface FirstBackup {
  /** A volume, or `app/NAME`. */
  readonly word: string;
  /** Resolves when it has ended. */
  readonly run: () => Promise<unknown>;
}

/** One for each app, and for each volume without one. */
export async function firstBackupsAt(client: OrionClient, target: string): Promise<readonly FirstBackup[]> {
  const due = (await client.listAll('volumes')).items.filter(
    (one) => one.status.phase === 'ready' && one.spec.backup?.to === target && !hasBackupAt(one, target),
  );
  return [...groupBy(due, ({ metadata }) => metadata.owner)].flatMap(
    ([owner, volumes]): readonly FirstBackup[] =>
      owner === undefined
        ? volumes.map(({ metadata: { name } }) => ({ word: name, run: () => client.volume(name).backup() }))
        : [{ word: `app/${owner}`, run: () => client.appVolumes(owner).backup() }],
  );
}
