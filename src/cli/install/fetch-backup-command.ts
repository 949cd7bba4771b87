// `orion cluster fetch-backup`: gets a backup of the state from a target, on a machine without a cluster.

import { Option } from 'clipanion';
import { existsSync } from 'node:fs';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { parseCredentials } from '../../model/volumes/target-credentials.ts';
import { saveBackupFile } from '../../platform/fs/backup-file.ts';
import { parseRecoveryKey } from '../../platform/pki/recovery-key.ts';
import { textOfFile } from '../../project/input-text.ts';
import { printable } from '../../views/text.ts';
import { timeText } from '../../views/time.ts';
import { OrionCommand } from '../orion-command.ts';
import { downloadBackup, lineOf, listBackups, newestBackups, type StoredBackup } from './state-repository.ts';

export class FetchBackupCommand extends OrionCommand {
  static override paths = [['cluster', 'fetch-backup']];
  static override usage = {
    category: 'Cluster',
    description: 'Fetch a backup of the state from a backup target.',
    details:
      'Needs restic and the recovery key, but no cluster. REPOSITORY is the `repository` of the target. Without FILE, it lists the backups.',
    examples: [
      ['Fetch the newest backup', '$0 cluster fetch-backup /mnt/nas/orion orion.backup --key recovery.key'],
    ] as [string, string][],
  };

  repository = Option.String({ name: 'REPOSITORY' });
  file = Option.String({ name: 'FILE', required: false });
  key = Option.String('--key', { description: 'File with the recovery key' });
  credentials = Option.String('--credentials', {
    description: 'File with lines NAME=VALUE (default: the environment)',
  });
  at = Option.String('--at', { description: 'Name or id of the backup (default: the newest)' });

  protected override async run(): Promise<void> {
    const { repository, file, key, credentials } = this;
    if (key === undefined)
      throw new OrionError('USAGE', 'Write the recovery key to a file, and pass that with --key.');
    if (file !== undefined && existsSync(file))
      throw new OrionError('USAGE', `${file} already exists: choose another file`);
    const variables =
      credentials === undefined ? {} : parseFile(credentials, (text) => parseCredentials(credentials, text));
    const target = {
      repository,
      keys: parseFile(key, parseRecoveryKey),
      env: { ...this.context.env, ...variables },
    };
    const backups = await listBackups(target);
    if (file === undefined) return this.print(backups.map((one) => `${lineOf(one)}\n`).join(''));
    const backup = this.#choose(backups);
    const { header, bytes } = await saveBackupFile(file, downloadBackup(target, backup));
    this.print(`${file}: cluster ${printable(header.name)} as of ${timeText(backup.time)}, ${bytes} bytes\n`);
    this.say(`Restore it with \`orion cluster init --restore ${file} --key ${key}\`.`);
  }

  /** A restored cluster has the same key. Its backups must not hide those of the original. */
  #choose(backups: readonly StoredBackup[]): StoredBackup {
    const matches = backups.filter(({ name, snapshot }) => [undefined, name, snapshot].includes(this.at));
    const newest = newestBackups(matches);
    if (newest[0] === undefined)
      throw new OrionError('NOT_FOUND', 'There is no such backup: leave out FILE to list them.');
    if (newest.length === 1) return newest[0];
    for (const one of newest) this.say(lineOf(one));
    throw new OrionError(
      'USAGE',
      'Several clusters or rival takeovers have this recovery key, and these are their newest backups. Choose one with --at.',
    );
  }
}

function parseFile<Result>(path: string, parse: (text: string) => Result): Result {
  const text = textOfFile(path);
  try {
    return parse(text);
  } catch (error) {
    throw new OrionError('USAGE', `${path}: ${messageOf(error)}`);
  }
}
