// `orion plan --lose NODE`: shows where the replicas of a node would go, which would not fit, and what becomes of its volumes.

import { Option } from 'clipanion';
import type { LossResponse } from '../../../protocol/api/api.ts';
import type { CrowdedNode } from '../../../protocol/api/dry-run.ts';
import { predicateOf } from '../../../views/apps/survival-line.ts';
import { addressText, namesText, quorumText, verdictOf } from '../../../views/explain/loss.ts';
import { isUnavailable } from '../../../views/explain/volume-text.ts';
import { plural } from '../../../views/model/wording.ts';
import { formatBytes, printable } from '../../../views/text.ts';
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
      'Lists where each replica of the node would be placed, and which replicas of lower priority would be evicted. For each volume, says which writes would be lost and whether its services would wait, and for each app, whether it survives. Also checks the quorum and the shared address. Stopped and deleted apps count only if their data would be lost. The answer is `no` if something would stay down until you act, and `mostly` if recent writes or some replicas would be lost, or a node would be short of memory. Exits with status 1 for `no`, and if a replica would fit on no node.',
    examples: [['Can pi-2 be switched off?', '$0 plan --lose pi-2']] as [string, string][],
  };

  lose = Option.String('--lose', { required: true, description: 'Node whose loss is simulated' });

  protected override async run(): Promise<void> {
    const response = await this.client().planLoss(this.lose);
    const unplaced = response.placement.filter(({ node }) => node === null).length;
    const { volumes = [], apps = [], crowded = [] } = response;
    const unavailable = volumes.filter(isUnavailable).length;
    const summary = [
      unplaced === 0 ? 'every replica has a node' : `${unplaced} replica(s) fit no node`,
      ...(unavailable === 0 ? [] : [`${plural(unavailable, 'volume')} would be unavailable`]),
    ].join(', and ');
    const volumeLines = volumes.map(({ name, text }) => `${objectName('volume', name)} ${text}\n`);
    await this.show(response, {
      table: ({ placement }) =>
        [
          ...placement.map(placeText),
          ...volumeLines,
          ...apps.map((app) => `${printable(`app/${app.name} ${predicateOf(app)}`)}\n`),
          ...crowded.map(crowdedText),
          `without ${this.lose}, ${summary}\n`,
          answerText(this.lose, response),
        ].join(''),
      names: ({ placement }) =>
        placement.map(({ service, index }) => `${objectName('service', service)}/${index}`),
    });
    if (unplaced > 0 || verdictOf(response).answer === 'no') this.exitCode = exitFailed;
  }
}

const crowdedText = ({ node, neededBytes, memoryBytes }: CrowdedNode): string =>
  `warning: ${node} would need about ${formatBytes(neededBytes)} of memory, and has ${formatBytes(memoryBytes)}\n`;

function answerText(node: string, plan: LossResponse): string {
  if (plan.continuing === undefined) return '';
  const { answer, reason } = verdictOf(plan);
  return [
    `continues: ${namesText(plan.continuing, 12) || 'no service without an interruption'}\n`,
    `address: ${addressText(plan)}\n`,
    `quorum: ${quorumText(plan)}\n`,
    `can ${node} be lost? ${answer}: ${reason}\n`,
  ].join('');
}
