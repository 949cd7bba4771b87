// `orion cluster recovery-sheet`: prints what `orion cluster init --restore` needs after the loss of all machines.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import type { Holdings } from '../../../platform/recovery-sheet/gaps.ts';
import { printSheet } from '../../../platform/recovery-sheet/print.ts';
import { textOfFile } from '../../../project/input-text.ts';
import { timeText } from '../../../views/time.ts';
import { ClientCommand } from '../../orion-command.ts';

export class RecoverySheetCommand extends ClientCommand {
  static override paths = [['cluster', 'recovery-sheet']];
  static override usage = {
    category: 'Cluster',
    description: 'Print what a recovery needs after the loss of all machines.',
    details:
      'The sheet has the addresses, credentials and passwords of all backup targets, so it opens all backups. It needs the role admin, and warns of what a recovery would not bring back. `orion cluster init --restore` reads it.',
    examples: [['Save it, to print it', '$0 cluster recovery-sheet > sheet.txt']] as [string, string][],
  };

  override cluster = undefined;
  key = Option.String('--key', { description: 'File with the recovery key (default: a blank to fill in)' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const recoveryKey = this.key && textOfFile(this.key).trim().replaceAll(/\s+/g, ' ');
    const [{ peers }, holdings] = await Promise.all([client.cluster(), holdingsOf(client)]);
    const day = timeText(Date.now()).slice(0, 10);
    const { text, warnings } = printSheet(await client.recoverySheet(), {
      holdings,
      peers,
      day,
      recoveryKey,
    });
    this.print(text);
    for (const warning of warnings) this.say(`warning: ${warning}`);
    const fill = recoveryKey === undefined ? ', write the recovery key on it' : '';
    this.say(`This sheet opens all backups. Print it${fill}, and keep it away from the machines.`);
  }
}

async function holdingsOf(client: OrionClient): Promise<Holdings> {
  const [targets, backups, volumes, services, jobs, nodes, addresses] = await Promise.all([
    client.listAll('backuptargets'),
    client.listAll('backups'),
    client.listAll('volumes'),
    client.listAll('services'),
    client.listAll('jobs'),
    client.listAll('nodes'),
    client.listAll('addresses'),
  ]);
  return {
    targets: targets.items,
    backups: backups.items,
    volumes: volumes.items,
    members: [...services.items, ...jobs.items],
    nodes: nodes.items,
    sharedAddress: addresses.items.find(({ spec }) => spec.node === undefined)?.spec.address,
  };
}
