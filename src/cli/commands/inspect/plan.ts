// `orion plan --lose NODE`: shows where the replicas of a node would go, which would not fit, and what becomes of its volumes.

import { Option } from 'clipanion';
import { isUnavailable } from '../../../views/explain/volume-text.ts';
import { plural } from '../../../views/model/wording.ts';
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
      'Lists where each replica of the node would be placed, and which replicas of lower priority would be evicted. For each volume, says which writes would be lost and whether its services would wait. Exits with status 1 if a replica would fit on no node, or a volume would be unavailable.',
    examples: [['Can pi-2 be switched off?', '$0 plan --lose pi-2']] as [string, string][],
  };

  lose = Option.String('--lose', { required: true, description: 'Node whose loss is simulated' });

  protected override async run(): Promise<void> {
    const format = this.outputFormat();
    const response = await this.client().planLoss(this.lose);
    const unplaced = response.placement.filter(({ node }) => node === null).length;
    const { volumes = [] } = response;
    const unavailable = volumes.filter(isUnavailable).length;
    const verdict = [
      unplaced === 0 ? 'every replica has a node' : `${unplaced} replica(s) fit no node`,
      ...(unavailable === 0 ? [] : [`${plural(unavailable, 'volume')} would be unavailable`]),
    ].join(', and ');
    const volumeLines = volumes.map(({ name, text }) => `${objectName('volume', name)} ${text}\n`);
    await this.show(format, response, {
      table: ({ placement }) =>
        [...placement.map(placeText), ...volumeLines, `without ${this.lose}, ${verdict}\n`].join(''),
      names: ({ placement }) =>
        placement.map(({ service, index }) => `${objectName('service', service)}/${index}`),
    });
    if (unplaced + unavailable > 0) this.exitCode = exitFailed;
  }
}
