// `orion volume accept NAME`: continues with the files that a volume has, after it was held back, emptied or has shrunk.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { Volume } from '../../../model/objects.ts';
import { restoreHint } from '../../../model/volumes/losses.ts';
import { timeText } from '../../../views/time.ts';
import { VolumeCommand } from './volume-command.ts';

export class VolumeAcceptCommand extends VolumeCommand {
  static override paths = [['volume', 'accept']];
  static override usage = {
    category: 'Volumes',
    description: 'Accept the files of a volume that is held back, was emptied or has shrunk.',
    details:
      'A volume is held back when its node has older data than a copy, or its directory is not the one that orion last saw. This command states what is given up, and asks for confirmation: the files on the node then replace the copies. To continue from a copy instead, use `volume failover`. After a volume was emptied or has shrunk, the last backup before that stays until this command lets it expire.',
    examples: [['The node was rolled back on purpose', '$0 volume accept db']] as [string, string][],
  };

  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const volume = await client.get('volumes', this.name);
    if (volume.status.heldBack !== true && volume.status.losses !== undefined)
      return this.#acceptLosses(volume);
    if (volume.status.heldBack !== true)
      throw new OrionError(
        'CONFLICT',
        `volume/${this.name} is not held back: see \`orion describe volume ${this.name}\``,
      );
    const others = (volume.status.groupedWith ?? []).map((name) => client.get('volumes', name));
    const heldBack = [volume, ...(await Promise.all(others))].filter(({ status }) => status.heldBack);
    this.say(heldBack.flatMap(consequencesOf).join('\n'));
    if (!this.yes) await this.confirm(`this accepts the files on ${volume.status.node}`);
    const released = await client.volume(this.name).accept({ epoch: volume.status.epoch });
    await this.report(released, `continues on ${released.status.node}`);
  }

  async #acceptLosses({ status: { losses = [], epoch, groupedWith = [] } }: Volume): Promise<void> {
    const { name } = this;
    const client = this.client();
    // The leader would release that one instead.
    const others = await Promise.all(groupedWith.map((one) => client.get('volumes', one)));
    const first = others.find(({ status }) => status.heldBack)?.metadata.name;
    if (first !== undefined)
      throw new OrionError(
        'CONFLICT',
        `volume/${first} of its group is held back: see \`orion describe volume ${first}\``,
      );
    for (const loss of losses) {
      const what = loss.cause === 'emptied' ? 'started empty at' : 'shrank after';
      this.say(
        `volume/${name} ${what} ${timeText(loss.time)}. \`${restoreHint(name, loss)}\` brings back what it had.`,
      );
    }
    if (!this.yes) await this.confirm('this lets the backups from before expire');
    await this.report(await client.volume(name).accept({ epoch }), 'is accepted as it is');
  }
}

const consequencesOf = ({ metadata: { name }, status: { node, outage, copies = [] } }: Volume): string[] => [
  `volume/${name}: ${outage}.`,
  `It continues with the files that ${node} has now, and these replace all its copies.`,
  ...copies.map(
    (copy) =>
      `The writes that only the copy on ${copy.node} has, up to ${timeText(copy.time)}, are given up.`,
  ),
];
