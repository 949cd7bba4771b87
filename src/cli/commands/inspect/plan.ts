// `orion plan --lose NODE`: shows where the replicas of a node would go, and which would not fit.

import { Option } from 'clipanion';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { placeText } from '../../output/dry-run.ts';

export class PlanCommand extends OutputCommand {
  static override paths = [['plan']];
  static override usage = {
    category: 'Inspection',
    description: 'Simulate the loss of a node, and change nothing.',
    details:
      'Lists where each replica of the node would be placed, and which replicas of lower priority would be evicted. Exits with status 1 if a replica would fit on no node.',
    examples: [['Can pi-2 be switched off?', '$0 plan --lose pi-2']] as [string, string][],
  };

  lose = Option.String('--lose', { required: true, description: 'Node whose loss is simulated' });

  protected override async run(): Promise<void> {
    const format = this.outputFormat();
    const response = await this.client().planLoss(this.lose);
    const unplaced = response.placement.filter(({ node }) => node === null).length;
    const verdict = unplaced === 0 ? 'every replica has a node' : `${unplaced} replica(s) fit no node`;
    await this.show(format, response, {
      table: ({ placement }) => `${placement.map(placeText).join('')}without ${this.lose}, ${verdict}\n`,
      names: ({ placement }) =>
        placement.map(({ service, index }) => `${objectName('service', service)}/${index}`),
    });
    if (unplaced > 0) this.exitCode = exitFailed;
  }
}
