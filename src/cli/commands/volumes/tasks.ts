// `orion volume copy|verify|backup|test|move`: work that loses no data, and so needs no confirmation.

import { Option } from 'clipanion';
import type { VolumeClient, WaitOptions } from '../../../client/volume.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import type { Volume } from '../../../model/objects.ts';
import { oneVolumePerGroup } from '../../../model/volumes/app-volumes.ts';
import type { AppWork } from '../../../model/volumes/history-schema.ts';
import { lacksTarget } from '../../../model/volumes/unsaved-data.ts';
import { formatBytes, printable } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import type { AppVolumes } from './app-volumes.ts';
import { awaitState } from './following-state.ts';
import { VolumeOrAppCommand } from './volume-command.ts';

/** Work on the whole group of a volume. The groups of an app are handled one after another. */
abstract class GroupCommand extends VolumeOrAppCommand {
  protected abstract perform(volume: VolumeClient, options: WaitOptions): Promise<Volume>;
  protected abstract outcomeOf(volume: Volume): string;

  protected oneVolumePerGroup(app: AppVolumes): readonly Volume[] {
    return oneVolumePerGroup(app);
  }

  protected override async runOnVolume(): Promise<void> {
    await this.follow(
      (options) => this.perform(this.client().volume(this.name), options),
      (volume) => this.outcomeOf(volume),
    );
  }

  protected override async runOnApp(app: AppVolumes): Promise<void> {
    const leads = this.oneVolumePerGroup(app);
    const work = async (options: WaitOptions): Promise<readonly Volume[]> => {
      for (const { metadata } of leads) await this.perform(this.client().volume(metadata.name), options);
      return this.readGroups(app, leads);
    };
    await this.followApp(app, work, (volume) => this.outcomeOf(volume));
  }
}

export class VolumeCopyCommand extends GroupCommand {
  static override paths = [['volume', 'copy']];
  static override usage = {
    category: 'Volumes',
    description: 'Copy a volume or an app to its other nodes now.',
    details:
      'Waits until every node that keeps a copy has the current data. All volumes of a service or app are copied together.',
    examples: [
      ['Before pi-1 is unplugged', '$0 volume copy db'],
      ['All volumes of an app', '$0 volume copy app/photos'],
    ] as [string, string][],
  };

  protected override oneVolumePerGroup(app: AppVolumes): readonly Volume[] {
    const leads = oneVolumePerGroup(app);
    const copied = leads.filter(({ spec }) => spec.copies !== 0);
    return copied.length > 0 ? copied : leads;
  }

  protected override perform(volume: VolumeClient, options: WaitOptions): Promise<Volume> {
    return volume.copy(options);
  }

  protected override outcomeOf({ spec, status: { holders = [] } }: Volume): string {
    return spec.copies === 0 ? 'is not copied: it has `copies: 0`' : `copied to ${holders.join(', ')}`;
  }
}

export class VolumeVerifyCommand extends GroupCommand {
  static override paths = [['volume', 'verify']];
  static override usage = {
    category: 'Volumes',
    description: 'Read a volume or an app and its copies, and report damage.',
    details:
      'Compares all files with the checksums of the last copy, while the services run. It names damaged files, repairs damaged copies from the volume, and exits with status 1 if it found damage or could not read a copy. All volumes of a service or app are verified together.',
    examples: [['After a disk has reported errors', '$0 volume verify photos']] as [string, string][],
  };

  protected override perform(volume: VolumeClient, options: WaitOptions): Promise<Volume> {
    return volume.verify(options).catch((error: unknown) => {
      // Damage exits with status 1, and a refusal to begin like any conflict.
      const isResult = isOrionError(error, 'CONFLICT') && error.cause !== undefined;
      throw isResult ? new OrionError('INVALID', error.message) : error;
    });
  }

  protected override outcomeOf({ spec, status: { node, holders = [] } }: Volume): string {
    return holders.length === 0 || spec.copies === 0
      ? `can be read on ${node}, and has no copy to compare with`
      : `is intact on ${[node, ...holders].join(', ')}`;
  }
}

const skipReason = ({ spec, status }: Volume): string => {
  if (spec.backup === undefined) return 'it has no `backup`';
  return status.phase === 'ready' ? 'no service mounts it' : 'it has no data yet';
};

/** A line for each volume that a backup or a test of `app` skips. */
function skippedLines({ volumes }: AppVolumes, { skipped }: AppWork, consequence: string): readonly string[] {
  return volumes
    .filter(({ metadata }) => skipped.includes(metadata.name))
    .map((one) => `${objectName('volume', one.metadata.name)} ${consequence}: ${skipReason(one)}`);
}

const backedUp = ({ status: { backup } }: Volume): string =>
  backup === undefined
    ? 'backed up'
    : `backed up: ${formatBytes(backup.sizeBytes)} as of ${timeText(backup.time)}`;

export class VolumeBackupCommand extends VolumeOrAppCommand {
  static override paths = [['volume', 'backup']];
  static override usage = {
    category: 'Volumes',
    description: 'Back up a volume or an app now.',
    details:
      'A volume needs a default target, or `backup` in its manifest. The backups of an app show one moment. It names the data that it leaves out, and then exits with status 1, unless that has `backup: off`, is `shared`, or is in `x-orion.local`. Waits for the result.',
    examples: [
      ['Before an upgrade', '$0 volume backup db'],
      ['All volumes of an app', '$0 volume backup app/photos'],
    ] as [string, string][],
  };

  protected override async runOnVolume(): Promise<void> {
    await this.follow(async (options) => {
      const volume = await this.client().volume(this.name).backup(options);
      await this.#awaitState([volume], options);
      return volume;
    }, backedUp);
  }

  protected override async runOnApp(app: AppVolumes): Promise<void> {
    const onStart = (started: AppWork): void => {
      for (const line of skippedLines(app, started, 'is not backed up')) this.say(line);
    };
    const client = this.client().appVolumes(app.name);
    const work = async (options: WaitOptions): Promise<readonly Volume[]> => {
      const volumes = await client.backup({ ...options, onStart });
      await this.#awaitState(volumes, options);
      return volumes;
    };
    await this.followApp(app, work, backedUp);
    if (app.volumes.some(lacksTarget)) this.exitCode ||= exitFailed;
    this.sayLeftOut(app, 'is not backed up');
  }

  async #awaitState(volumes: readonly Volume[], { onProgress }: WaitOptions): Promise<void> {
    const progress = { activity: "backing up the cluster's state" };
    const problem = await awaitState(this.client(), volumes, () => {
      for (const volume of volumes) onProgress?.({ ...volume, status: { ...volume.status, progress } });
    });
    if (problem !== undefined)
      this.say(printable(`warning: the target lacks the last backup of the cluster's state: ${problem}`));
  }
}

const passed = (): string => 'passed its restore test';

export class VolumeTestCommand extends VolumeOrAppCommand {
  static override paths = [['volume', 'test']];
  static override usage = {
    category: 'Volumes',
    description: 'Test the newest backup of a volume or an app now.',
    details:
      'Restores the backups to a temporary directory, and starts the whole app on them, on a network of its own. It passes if every service becomes ready, and `backup.test.command` succeeds. The volumes and the running services are not affected.',
    examples: [['Can the backup be restored?', '$0 volume test app/photos']] as [string, string][],
  };

  protected override async runOnVolume(): Promise<void> {
    await this.follow((options) => this.client().volume(this.name).test(options), passed);
  }

  protected override async runOnApp(app: AppVolumes): Promise<void> {
    const onStart = (started: AppWork): void => {
      for (const line of skippedLines(app, started, 'is not tested')) this.say(line);
    };
    const client = this.client().appVolumes(app.name);
    await this.followApp(app, (options) => client.test({ ...options, onStart }), passed);
  }
}

export class VolumeMoveCommand extends GroupCommand {
  static override paths = [['volume', 'move']];
  static override usage = {
    category: 'Volumes',
    description: 'Move a volume and its services, or an app, to another node.',
    details:
      'Copies the data while the services run, stops them, copies the rest, and starts them on NODE. No write is lost. All volumes of a service or app move together. After a failure, the services run where they were.',
    examples: [
      ['Move a database', '$0 volume move db pi-2'],
      ['Move an app', '$0 volume move app/photos pi-2'],
    ] as [string, string][],
  };

  node = Option.String({ name: 'NODE' });

  protected override perform(volume: VolumeClient, options: WaitOptions): Promise<Volume> {
    return volume.move(this.node, options);
  }

  protected override outcomeOf(): string {
    return `moved to ${this.node}`;
  }
}
