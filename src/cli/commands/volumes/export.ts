// `orion volume export NAME`: writes a volume to standard output as a tar file, or one of its files.

import { Option } from 'clipanion';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { OrionError } from '../../../lib/errors.ts';
import type { Progress } from '../../../model/volumes/status-schema.ts';
import { progressText } from '../../../views/explain/volume-text.ts';
import { exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { ClientCommand } from '../../orion-command.ts';
import { LiveLines, progressSteps } from '../../output/live-lines.ts';
import { TransferProgress } from '../../output/transfer-progress.ts';
import { findVolume } from '../../volume-argument.ts';
import { findData } from './entries.ts';

export class VolumeExportCommand extends ClientCommand {
  static override paths = [['volume', 'export']];
  static override usage = {
    category: 'Volumes',
    description: 'Write the files of a volume to standard output as a tar file.',
    details:
      'The file shows one moment, like a copy, and has no excluded paths. A volume above 4 MiB is read from a fresh copy on a holder. Without one, its node needs free space for one copy of the volume. If the export is interrupted, the command fails, and tar rejects the part that was written. With --path, it writes the content of one file instead, which may be from the history.',
    examples: [
      ['Save a volume on this machine', '$0 volume export db > db.tar'],
      [
        'Save one file as it was yesterday',
        '$0 volume export photos ./library --at 1d --path 2026/cat.jpg > cat.jpg',
      ],
    ] as [string, string][],
  };

  word = Option.String({ name: 'NAME' });
  only = Option.String('--path', { description: 'Write only this file, without tar' });
  at = Option.String('--at', { description: 'With --path: an ID from the history, an age or a time' });

  protected override async run(): Promise<void> {
    if (this.only !== undefined) return this.#download(this.only);
    if (this.at !== undefined)
      throw new OrionError('USAGE', '--at needs --path: to export a whole entry, first restore it with --as');
    return this.#export();
  }

  async #download(path: string): Promise<void> {
    const { stdout, stderr } = this.context;
    if (isTerminal(stdout)) throw new OrionError('USAGE', 'redirect the content: add > FILE, or | less');
    const { name, at } = await findData(this.client(), this.word, this.at);
    const content = Readable.from(this.client().volume(name).download({ path, at }));
    const progress = new TransferProgress('receiving', stderr, stdout);
    await pipeline(progress.count(content), stdout, { end: false }).finally(() => progress.stop());
  }

  async #export(): Promise<void> {
    const name = await findVolume(this.client(), this.word);
    await this.readVolumeNames();
    const { stdout, stderr } = this.context;
    if (isTerminal(stdout))
      throw new OrionError('USAGE', `redirect the tar file: orion volume export ${name} > ${name}.tar`);
    const lines = new LiveLines(stderr);
    const onProgress = (progress: Progress): void => {
      const text = `${objectName('volume', name)}: ${progressText(progress, progressSteps(stderr))}`;
      lines.show([{ key: 'progress', text: this.named(text) }]);
    };
    await interruptible(async ({ signal }) => {
      try {
        await this.client()
          .exportVolume(name, stdout, { onProgress, signal })
          .finally(() => lines.show([]));
        this.say(`${objectName('volume', name)} exported`);
      } catch (error) {
        if (!signal.aborted) throw error;
        this.exitCode = exitInterrupted;
        this.say('interrupted: the tar file is incomplete');
      }
    });
  }
}
