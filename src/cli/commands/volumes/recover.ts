// `orion volume recover`: restores the volumes of which nothing has survived. It never replaces data, so it asks no question.

import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { ClientCommand } from '../../orion-command.ts';
import { recoverVolumes } from './lost-volumes.ts';

export class VolumeRecoverCommand extends ClientCommand {
  static override paths = [['volume', 'recover']];
  static override usage = {
    category: 'Volumes',
    description: 'Restore all lost volumes from their newest backups.',
    details:
      'A volume is lost if no node has its data or a copy. Its services get the version that ran on the backup. The command refuses while a node is down, because that node may have newer data. It exits with status 1 if a volume stays unavailable.',
    examples: [['After a restore of the cluster', '$0 volume recover']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.readVolumeNames();
    let isAnyLost = false;
    for await (const { name, node, error } of recoverVolumes(this.client(), {
      say: (text) => this.say(text),
    })) {
      isAnyLost = true;
      if (error === undefined)
        this.print(this.named(`${objectName('volume', name)} restored on ${node}\n`, this.context.stdout));
      else {
        this.exitCode = exitFailed;
        this.say(`${objectName('volume', name)} was not restored: ${error}`);
      }
    }
    if (!isAnyLost) this.say('no volume is lost');
  }
}
