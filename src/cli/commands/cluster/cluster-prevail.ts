// `orion cluster prevail`: decides between two rival takeovers.

import { Option } from 'clipanion';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class ClusterPrevailCommand extends OutputCommand {
  static override paths = [['cluster', 'prevail']];
  static override usage = {
    category: 'Cluster',
    description: 'Keep this side after two machines have both taken over.',
    details: 'The other side stops its apps, and sets their data aside.',
    examples: [['On the machine whose data is to stay', '$0 cluster prevail']] as [string, string][],
  };

  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    if (!this.yes) {
      const { peers } = await this.client().cluster();
      const side = peers.map(({ id }) => id).join(', ');
      await confirm(this.context, `the side of ${side} stays, and the other side stops its apps`);
    }
    const { takeover } = await this.client().prevail();
    await this.show(takeover, {
      table: () => `the side of ${takeover.peer} stays; the other side gives way as soon as it is reached\n`,
      names: () => [objectName('peer', takeover.peer)],
    });
  }
}
