// `orion volume copy|verify|backup|test|move`: work that loses no data, and so needs no confirmation.

import { Option } from 'clipanion';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { formatBytes } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { VolumeCommand } from './volume-command.ts';

export class VolumeCopyCommand extends VolumeCommand {
  static override paths = [['volume', 'copy']];
  static override usage = {
    category: 'Volumes',
    description: 'Copy a volume to its other nodes now.',
    details:
      'Waits until every node that keeps a copy has the current data. All volumes of a service or app are copied together.',
    examples: [['Before pi-1 is unplugged', '$0 volume copy db']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.follow(
      (options) => this.client().volume(this.name).copy(options),
      ({ status }) => `copied to ${(status.holders ?? []).join(', ')}`,
    );
  }
}

export class VolumeVerifyCommand extends VolumeCommand {
  static override paths = [['volume', 'verify']];
  static override usage = {
    category: 'Volumes',
    description: 'Read a volume and its copies, and report damage.',
    details:
      'Compares all files with the checksums of the last copy, while the services run. It names damaged files, repairs damaged copies from the volume, and exits with status 1 if it found damage or could not read a copy. All volumes of a service or app are verified together.',
    examples: [['After a disk has reported errors', '$0 volume verify photos']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.follow(
      (options) =>
        this.client()
          .volume(this.name)
          .verify(options)
          .catch((error: unknown) => {
            // Damage exits with status 1, and a refusal to begin like any conflict.
            const isResult = isOrionError(error, 'CONFLICT') && error.cause !== undefined;
            throw isResult ? new OrionError('INVALID', error.message) : error;
          }),
      ({ spec, status: { node, holders = [] } }) =>
        holders.length === 0 || spec.copies === 0
          ? `can be read on ${node}, and has no copy to compare with`
          : `is intact on ${[node, ...holders].join(', ')}`,
    );
  }
}

export class VolumeBackupCommand extends VolumeCommand {
  static override paths = [['volume', 'backup']];
  static override usage = {
    category: 'Volumes',
    description: 'Back up a volume now.',
    details: 'The volume needs `backup` in its manifest. Waits for the result.',
    examples: [['Before an upgrade', '$0 volume backup db']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.follow(
      (options) => this.client().volume(this.name).backup(options),
      ({ status: { backup } }) =>
        backup === undefined
          ? 'backed up'
          : `backed up: ${formatBytes(backup.sizeBytes)} as of ${timeText(backup.time)}`,
    );
  }
}

export class VolumeTestCommand extends VolumeCommand {
  static override paths = [['volume', 'test']];
  static override usage = {
    category: 'Volumes',
    description: 'Test the newest backup of a volume now.',
    details:
      'Restores the backup to a temporary directory, starts the service on it in isolation, and runs `backup.test.command` or the health check. The volume and its running service are not affected.',
    examples: [['Can the backup be restored?', '$0 volume test db']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.follow(
      (options) => this.client().volume(this.name).test(options),
      () => 'passed its restore test',
    );
  }
}

export class VolumeMoveCommand extends VolumeCommand {
  static override paths = [['volume', 'move']];
  static override usage = {
    category: 'Volumes',
    description: 'Move a volume and its services to another node.',
    details:
      'Copies the data while the services run, stops them, copies the rest, and starts them on NODE. No write is lost. All volumes of a service or app move together. After a failure, the services run where they were.',
    examples: [['Move a database', '$0 volume move db pi-2']] as [string, string][],
  };

  node = Option.String({ name: 'NODE' });

  protected override async run(): Promise<void> {
    await this.follow(
      (options) => this.client().volume(this.name).move(this.node, options),
      () => `moved to ${this.node}`,
    );
  }
}
