// `orion cluster transfer [ID]`: moves leadership, such as before maintenance on the leader.

import { Option } from 'clipanion';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { memberOf } from './cluster-members.ts';

export class ClusterTransferCommand extends OutputCommand {
  static override paths = [['cluster', 'transfer']];
  static override usage = {
    category: 'Cluster',
    description: 'Transfer leadership to a peer, by default to the one with the longest log.',
    examples: [
      ['Transfer to the most up-to-date voter', '$0 cluster transfer'],
      ['Transfer to a specific peer', '$0 cluster transfer pi-2'],
    ] as [string, string][],
  };

  id = Option.String({ name: 'ID', required: false });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    if (!this.yes) {
      const view = await this.client().cluster();
      if (this.id !== undefined) memberOf(view, this.id);
      const heir = this.id ?? 'the most up-to-date voter';
      await confirm(this.context, `${view.leader ?? 'the leader'} hands leadership to ${heir}`);
    }
    const response = await this.client().transferLeadership(this.id);
    await this.show(response, {
      table: () => `${response.leader} leads\n`,
      names: () => [objectName('peer', response.leader)],
    });
  }
}
