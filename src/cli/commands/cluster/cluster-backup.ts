// `orion cluster backup`, and the lines about backups in `orion cluster status`.

import type { OrionClient } from '../../../client/index.ts';
import { sleep } from '../../../lib/until.ts';
import type { Backup } from '../../../model/objects.ts';
import { failuresOf, newestFirst, placeOf, storedCopies } from '../../../model/state-backups.ts';
import { ageOf, printable } from '../../../views/text.ts';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import type { TableStyle } from '../../output/table.ts';

const pollMs = 250;

export class ClusterBackupCommand extends OutputCommand {
  static override paths = [['cluster', 'backup']];
  static override usage = {
    category: 'Cluster',
    description: 'Back up the state now, to each voter and backup target.',
    details:
      'Waits for all copies, and fails if one does. This needs the role admin. The cluster also does this daily: see `orion get backups`.',
    examples: [['Check a new backup target', '$0 cluster backup']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const backup = await backUpState(this.client());
    const { name } = backup.metadata;
    const copies = storedCopies(backup).map(
      (copy) => `  ${printable(`${placeOf(copy)}: ${copy.location}`)}\n`,
    );
    await this.show(backup, {
      table: ({ status }) => `${objectName('backup', name)} ${status.state}\n${copies.join('')}`,
      names: () => [objectName('backup', name)],
    });
    for (const failure of failuresOf(backup)) this.say(printable(`backup failed for ${failure}`));
    if (backup.status.state !== 'complete') this.exitCode = exitFailed;
  }
}

/** Resolves when each copy is stored, or has failed. */
export async function backUpState(client: OrionClient): Promise<Backup> {
  let backup = await client.startBackup();
  while (backup.status.state === 'running') {
    await sleep(pollMs);
    backup = await client.get('backups', backup.metadata.name);
  }
  return backup;
}

/** `last backup 3h ago: peer pi-1, target nas`, and the failures of the newest one. */
export function renderBackups(all: readonly Backup[] | undefined, style: TableStyle): string {
  if (all === undefined) return '';
  const backups = newestFirst(all);
  const usable = backups.find((one) => storedCopies(one).length > 0);
  const summary =
    usable === undefined
      ? 'no backup yet: `orion cluster backup` takes one now'
      : `last backup ${ageOf(usable.metadata.createdAt, Date.now())} ago: ${storedCopies(usable).map(placeOf).join(', ')}`;
  const warnings = backups
    .slice(0, 1)
    .flatMap(failuresOf)
    .map((failure) => style.paint(printable(`backup failed for ${failure}`), 'warning'));
  return `${[summary, ...warnings].join('\n')}\n`;
}
