// The base of `orion volume ...`: starts work on a volume or an app, shows its progress, and prints the result.

import { Option } from 'clipanion';
import type { WaitOptions } from '../../../client/volume.ts';
import type { Volume } from '../../../model/objects.ts';
import { activityText } from '../../../views/explain/volume-text.ts';
import { confirm } from '../../confirm.ts';
import { exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type LiveLine, LiveLines, progressSteps } from '../../output/live-lines.ts';
import { findVolume } from '../../volume-argument.ts';
import { sayLeftOut } from '../apps/left-out.ts';
import { type AppVolumes, findAppVolumes } from './app-volumes.ts';

type Work<Result> = (options: WaitOptions) => Promise<Result>;
/** The text printed after the name of a volume. */
type Outcome = (volume: Volume) => string;

const nameOf = ({ metadata }: Volume): string => objectName('volume', metadata.name);

export abstract class VolumeCommand extends OutputCommand {
  word = Option.String({ name: 'NAME' });
  /** The stored name of the volume. */
  protected name = '';

  protected override async prepare(): Promise<void> {
    await super.prepare();
    this.name = await findVolume(this.client(), this.word);
    await this.readVolumeNames();
  }

  /** Throws `USAGE` unless the user agrees. */
  protected confirm(consequence: string): Promise<void> {
    return confirm(this.context, this.named(consequence));
  }

  /** `outcome`: the text printed after the volume's name. */
  protected async report(volume: Volume, outcome: string): Promise<void> {
    await this.showOutcome(volume, [nameOf(volume)], outcome);
  }

  protected async follow(work: Work<Volume>, outcome: Outcome): Promise<void> {
    const volume = await this.watch(work);
    if (volume !== undefined) await this.report(volume, outcome(volume));
  }

  /** Shows the progress of `work`. Ctrl-C ends only the wait, and the result is then undefined. */
  protected async watch<Result>(work: Work<Result>, name?: string): Promise<Result | undefined> {
    const { stderr } = this.context;
    const lines = new LiveLines(stderr);
    const shown = new Map<string, LiveLine>();
    const onProgress = (volume: Volume): void => {
      const key = volume.metadata.name;
      shown.set(key, {
        key,
        text: this.named(`${objectName('volume', key)}: ${activityText(volume, progressSteps(stderr))}`),
      });
      lines.show([...shown.values()]);
    };
    const onOutage = ({ message }: Error): void => lines.note(`waiting for the cluster: ${message}`);
    const result = await interruptible(({ signal }) =>
      work({ onProgress, onOutage, signal })
        .catch((error: unknown) => {
          if (!signal.aborted) throw error;
          return undefined;
        })
        .finally(() => lines.show([])),
    );
    if (result !== undefined) return result;
    this.exitCode = exitInterrupted;
    const [followed = name] = [...shown.keys()].slice(-1);
    const check = followed === undefined ? 'orion get volumes' : `orion describe volume ${followed}`;
    this.say(`detached; the work continues. Check it: ${check}`);
    return undefined;
  }
}

/** A command that also takes an app, and then acts on all its volumes. */
export abstract class VolumeOrAppCommand extends VolumeCommand {
  protected override async run(): Promise<void> {
    const app = await findAppVolumes(this.client(), this.word, this.path.at(-1) ?? '');
    await (app === undefined ? this.runOnVolume() : this.runOnApp(app));
  }

  protected abstract runOnVolume(): Promise<void>;
  protected abstract runOnApp(app: AppVolumes): Promise<void>;

  /** Prints a line for each volume. */
  protected async reportApp(
    { name }: AppVolumes,
    volumes: readonly Volume[],
    outcome: Outcome,
  ): Promise<void> {
    const table = (): string => volumes.map((one) => `${nameOf(one)} ${outcome(one)}\n`).join('');
    await this.show({ app: name, volumes }, { table, names: () => volumes.map(nameOf) });
  }

  protected async followApp(app: AppVolumes, work: Work<readonly Volume[]>, outcome: Outcome): Promise<void> {
    const volumes = await this.watch(work);
    if (volumes !== undefined) await this.reportApp(app, volumes, outcome);
  }

  protected sayLeftOut({ members }: AppVolumes, consequence: string): void {
    const status = sayLeftOut(members, consequence, (text) => this.say(text));
    this.exitCode ||= status;
  }

  /** The current state of the volumes of `app` that are in the groups of `leads`. */
  protected async readGroups({ volumes }: AppVolumes, leads: readonly Volume[]): Promise<readonly Volume[]> {
    const names = new Set(
      leads.flatMap(({ metadata, status }) => [metadata.name, ...(status.groupedWith ?? [])]),
    );
    const own = volumes.map(({ metadata }) => metadata.name).filter((name) => names.has(name));
    return Promise.all(own.map((name) => this.client().get('volumes', name)));
  }
}
