// The base of `orion volume ...`: starts work on one volume, shows its progress, and prints the result.

import { Option } from 'clipanion';
import type { WaitOptions } from '../../../client/volume.ts';
import type { Volume } from '../../../model/objects.ts';
import { activityText } from '../../../views/explain/volume-text.ts';
import { exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { nameOfKind, objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { LiveLines, progressSteps } from '../../output/live-lines.ts';

/** Accepts `volume/NAME`, too. */
export const volumeName = (word: string): string => nameOfKind('Volume', word) ?? word;

export abstract class VolumeCommand extends OutputCommand {
  word = Option.String({ name: 'NAME' });

  protected get name(): string {
    return volumeName(this.word);
  }

  /** `outcome`: the text printed after the volume's name. */
  protected async report(volume: Volume, outcome: string): Promise<void> {
    await this.showOutcome(volume, [objectName('volume', volume.metadata.name)], outcome);
  }

  /** Ctrl-C ends only the wait. */
  protected async follow(
    work: (options: WaitOptions) => Promise<Volume>,
    outcome: (volume: Volume) => string,
  ): Promise<void> {
    const { stderr } = this.context;
    const lines = new LiveLines(stderr);
    let followed = this.name;
    const onProgress = (volume: Volume): void => {
      followed = volume.metadata.name;
      const text = `${objectName('volume', followed)}: ${activityText(volume, progressSteps(stderr))}`;
      lines.show([{ key: 'progress', text }]);
    };
    const onOutage = ({ message }: Error): void => lines.note(`waiting for the cluster: ${message}`);
    const volume = await interruptible(({ signal }) =>
      work({ onProgress, onOutage, signal })
        .catch((error: unknown) => {
          if (!signal.aborted) throw error;
        })
        .finally(() => lines.show([])),
    );
    if (volume !== undefined) return this.report(volume, outcome(volume));
    this.exitCode = exitInterrupted;
    this.say(`detached; the work continues. Check it: orion describe volume ${followed}`);
  }
}
