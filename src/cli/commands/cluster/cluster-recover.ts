// `orion cluster recover`: rebuilds the cluster from one peer after a permanent loss of quorum.

import { Option } from 'clipanion';
import type { Recovery, Survivor } from '../../../protocol/recovery.ts';
import { OrionCommand } from '../../orion-command.ts';

export class ClusterRecoverCommand extends OrionCommand {
  static override paths = [['cluster', 'recover']];
  static override usage = {
    category: 'Cluster',
    description: 'Recover the cluster from one peer after most disks were lost.',
    details:
      'Stop the peer first. Without --yes the command only describes the directory. Run it on every remaining machine, then with --yes on the one with the longest log. Writes that only the lost disks had are lost, even if they were acknowledged.',
    examples: [
      [
        'Inspect the data directory',
        '$0 cluster recover --config cluster.toml --id pi-1 --data-dir /var/lib/orion',
      ],
      [
        'Recover from this peer',
        '$0 cluster recover --config cluster.toml --id pi-1 --data-dir /var/lib/orion --yes',
      ],
    ] as [string, string][],
  };

  config = Option.String('--config', { required: true, description: 'cluster.toml' });
  id = Option.String('--id', { required: true, description: 'Id of the peer that the directory belongs to' });
  dataDir = Option.String('--data-dir', {
    required: true,
    description: 'Data directory of the stopped peer',
  });
  yes = Option.Boolean('--yes', false, { description: 'Perform the recovery, which modifies the directory' });

  protected override async run(): Promise<void> {
    const recovery = await this.context.programs.recover({
      configFile: this.config,
      id: this.id,
      dataDir: this.dataDir,
      apply: this.yes,
    });
    this.print(`${describe(recovery.found)}\n${this.#next(recovery)}\n`);
  }

  #next({ found, begun }: Recovery): string {
    if (begun === undefined) {
      return [
        'Nothing was changed. Inspect the other remaining machines. Choose the one whose last entry has the highest term and, among',
        'those, the highest index. Run the command there with --yes. Writes that only the lost disks held are lost.',
      ].join('\n');
    }
    const others = found.voters.filter((id) => id !== found.id);
    return [
      `${found.id} is now the one voter of the cluster, in epoch ${begun.epoch}; versions continue after ${begun.index}.`,
      `1. Start it: orion peer start --config ${this.config} --id ${this.id} --data-dir ${this.dataDir}`,
      ...others.map(
        (id, i) =>
          `${i + 2}. Start ${id} with an EMPTY data directory and --join, then add it: orion cluster add ${id} --api URL --raft HOST:PORT`,
      ),
    ].join('\n');
  }
}

const notTheirs = 'its state diverged from that of the other peers: choose another one if you can';

function describe(found: Survivor): string {
  return [
    `peer        ${found.id} (${found.storeId})`,
    `cluster     ${found.clusterId}, epoch ${found.epoch}`,
    `voters      ${found.voters.join(', ')}`,
    `term        ${found.term}`,
    `last entry  ${found.lastIndex}, of term ${found.lastTerm}`,
    ...(found.impaired ? ['damaged     its log lost entries: choose another one if you can'] : []),
    ...(found.differs ? [`differs     ${notTheirs}`] : []),
  ].join('\n');
}
