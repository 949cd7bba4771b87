// Starts the first backups after the choice of a target.

import { firstBackupsAt } from '../../../src/views/volumes/first-backups.ts';
import { client } from '../../session/session.ts';

/** The cluster does the work, and reports its failures as problems. What it does not accept now follows by its schedule. */
export async function startFirstBackups(target: string): Promise<void> {
  const backups = await firstBackupsAt(client, target);
  void Promise.allSettled([...backups.map(({ run }) => run()), client.startBackup()]);
}
