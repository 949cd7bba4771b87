// Makes the first backups at a new target, so that no data waits for its schedule.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { groupBy } from '../../../lib/group-by.ts';
import { hasBackupAt } from '../../../model/volumes/targets.ts';
import { printable } from '../../../views/text.ts';
import { listItems } from '../../connection/endpoints.ts';

/** Backs up one app after another. Resolves with false if one has failed. */
export async function makeFirstBackups(
  client: OrionClient,
  target: string,
  say: (line: string) => void,
): Promise<boolean> {
  const due = (await listItems(client, 'volumes')).filter(
    (one) => one.status.phase === 'ready' && one.spec.backup?.to === target && !hasBackupAt(one, target),
  );
  if (due.length > 0) say('After Ctrl-C, the remaining backups are made by their schedules.');
  let isComplete = true;
  for (const [owner, volumes] of groupBy(due, ({ metadata }) => metadata.owner)) {
    const works =
      owner === undefined
        ? volumes.map(({ metadata: { name } }) => ({ word: name, data: client.volume(name) }))
        : [{ word: `app/${owner}`, data: client.appVolumes(owner) }];
    for (const { word, data } of works) {
      say(`backing up ${word}`);
      await data.backup().catch((error: unknown) => {
        if (!isOrionError(error)) throw error;
        say(printable(`${word} was not backed up: ${error.message} Run \`orion volume backup ${word}\`.`));
        isComplete = false;
      });
    }
  }
  return isComplete;
}
