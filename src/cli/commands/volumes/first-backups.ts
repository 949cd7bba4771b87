// Makes the first backups at a new target, and waits for them.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { printable } from '../../../views/text.ts';
import { firstBackupsAt } from '../../../views/volumes/first-backups.ts';

/** Backs up one app after another. Resolves with false if one has failed. */
export async function makeFirstBackups(
  client: OrionClient,
  target: string,
  say: (line: string) => void,
): Promise<boolean> {
  const due = await firstBackupsAt(client, target);
  if (due.length > 0) say('After Ctrl-C, the remaining backups are made by their schedules.');
  let isComplete = true;
  for (const { word, run } of due) {
    say(`backing up ${word}`);
    await run().catch((error: unknown) => {
      if (!isOrionError(error)) throw error;
      say(printable(`${word} was not backed up: ${error.message} Run \`orion volume backup ${word}\`.`));
      isComplete = false;
    });
  }
  return isComplete;
}
