// `orion backup FILE`: writes the cluster's state at one index to a file.

import { Option } from 'clipanion';
import { basename } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { appNameOf, appNamesOf } from '../../../model/apps.ts';
import { World } from '../../../views/model/world.ts';
import { givenNameOf } from '../../../views/volumes/given-name.ts';
import { readWorld } from '../../connection/read-world.ts';
import { isTerminal } from '../../is-terminal.ts';
import { ClientCommand } from '../../orion-command.ts';
import { saveBackup } from './save-backup.ts';

export class BackupCommand extends ClientCommand {
  static override paths = [['backup']];
  static override usage = {
    category: 'Cluster',
    description: 'Write the state of the cluster to a file, without the data of volumes.',
    details:
      'Any peer can serve the backup while the cluster keeps running. It includes the files of services that the cluster distributes, but not their logs. `orion restore` reads the file. To back up the data of an app, use `orion volume backup`.',
    examples: [
      ['Write a nightly backup, one per weekday', '$0 backup /mnt/nas/orion-$(date +%u).backup --force'],
    ] as [string, string][],
  };

  file = Option.String({ name: 'FILE' });
  force = Option.Boolean('--force', false, { description: 'Replace an existing file' });

  /** The app or volume whose data the user may have meant. */
  #meant: string | undefined;

  protected override async run(): Promise<void> {
    const client = this.client();
    this.#meant = await namesakeOf(client, this.file);
    const hint = 'choose another file, or pass --force';
    const { header, bytes } = await saveBackup(client, this.file, { force: this.force, hint });
    this.print(
      `${this.file}: cluster ${header.name} at index ${header.index}, ${bytes} bytes, state ${header.hash}\n`,
    );
    if (header.lost !== undefined) {
      this.say(
        `It lacks the files of ${header.lost.length} version(s) of services, which no peer has: apply these services again.`,
      );
    }
    // Cron mails whatever a job writes to standard error. The file of such a job has a directory or an extension.
    const mayBeMistake = this.#meant !== undefined && !/[./]/.test(this.file);
    if (!isTerminal(this.context.stderr) && !mayBeMistake) return;
    this.say('Saved: the state of the cluster, with the definitions of all apps.');
    this.say('Not saved: the data of any app, in volumes or in directories.');
    this.say(this.#warning() ?? 'To back that up: orion volume backup APP');
  }

  /** Such as when the app has a directory of its name here. */
  protected override advise(error: unknown): string | undefined {
    return super.advise(error) ?? this.#warning();
  }

  #warning(): string | undefined {
    if (this.#meant === undefined) return undefined;
    return `warning: this does not back up the data of ${this.#meant}. For that, run:\n  orion volume backup ${this.#meant}`;
  }
}

/** The app or volume that `file` is named after, as in `photos`, `app/photos` or `/mnt/photos.tar`. */
async function namesakeOf(client: OrionClient, file: string): Promise<string | undefined> {
  const name = basename(file).split('.')[0] ?? '';
  // A peer without a leader may still serve a backup, so this lookup must neither need one nor fail.
  const stale = { consistency: 'stale' } as const;
  const world = await readWorld(client, ['services', 'jobs', 'volumes'], stale).catch((error: unknown) => {
    if (isOrionError(error)) return new World();
    throw error;
  });
  const members = [...world.services.values(), ...world.objects.Job.values()];
  if (appNamesOf(members).includes(name)) return `app/${name}`;
  const volume =
    world.objects.Volume.get(name) ??
    [...world.objects.Volume.values()].find(
      (one) => name !== '' && basename(givenNameOf(one)?.title ?? '') === name,
    );
  if (volume !== undefined) return `volume/${volume.metadata.name}`;
  const member = members.find(({ metadata }) => metadata.name === name);
  return member && `app/${appNameOf(member)}`;
}
