// `orion cluster recover`: rebuilds the cluster from one peer after a permanent loss of quorum, or to migrate older data.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { Recovery, StoppedPeer, Survivor } from '../../../protocol/recovery.ts';
import { MachineCommand } from '../../install/machine-command.ts';
import { stoppedPeerOf } from '../../install/machine.ts';
import { assertQuorumLost } from '../../install/neighbours.ts';
import { startedRunner, withPeerPaused } from '../../install/peer-pause.ts';
import { printRecoverySteps } from '../../install/recovery-steps.ts';
import { directoryOfServices, Services } from '../../install/services.ts';

export class ClusterRecoverCommand extends MachineCommand {
  static override paths = [['cluster', 'recover']];
  static override usage = {
    category: 'Cluster',
    description: 'Recover the cluster from one peer after most disks were lost.',
    details:
      'On an installed machine, the command needs no options, stops and starts the peer, and refuses while the cluster has a quorum. It fails no app over: `orion cluster takeover` does both. Stop a peer that was set up by hand first. Without --yes the command only describes the directory. Run it on every remaining machine, then with --yes on the one whose last entry has the highest term, and then the highest index. Writes that only the lost disks had are lost, even if they were acknowledged. The data of a release before the previous one is migrated, and a copy of it is kept.',
    examples: [
      ['Inspect this machine', '$0 cluster recover'],
      ['Recover from this machine', '$0 cluster recover --yes'],
      [
        'Recover from a peer that was set up by hand',
        '$0 cluster recover --config cluster.toml --id pi-1 --data-dir /var/lib/orion --yes',
      ],
    ] as [string, string][],
  };

  config = Option.String('--config', { description: 'cluster.toml of a peer that was set up by hand' });
  id = Option.String('--id', {
    description: 'With --config: id of the peer, whose own directory is --data-dir',
  });
  yes = Option.Boolean('--yes', false, { description: 'Perform the recovery, which modifies the directory' });

  protected override async run(): Promise<void> {
    const { config, id, dataDir } = this;
    if (config === undefined && id === undefined) return this.#recoverMachine();
    if (config === undefined || id === undefined || dataDir === undefined)
      throw new OrionError(
        'USAGE',
        'give --config, --id and --data-dir, or none of them on an installed machine',
      );
    const { found } = await this.#recover({ configFile: config, id, dataDir });
    if (!this.yes) return;
    const steps = [
      `Start it: orion peer start --config ${config} --id ${id} --data-dir ${dataDir}`,
      ...found.voters
        .filter((other) => other !== id)
        .map(
          (other) =>
            `Start ${other} with an EMPTY data directory and --join, then add it: orion cluster add ${other} --api URL --raft HOST:PORT`,
        ),
    ];
    this.print(steps.map((step, at) => `${at + 1}. ${step}\n`).join(''));
  }

  async #recoverMachine(): Promise<void> {
    if (this.hasRunAsRoot()) return;
    const { directory, system } = this;
    const machine = this.machineWithPeer(
      'run this on a machine with a peer, or give --config, --id and --data-dir',
    );
    await assertQuorumLost(machine, directory);
    const { isSupervised } = await withPeerPaused({ directory, system, starts: this.yes }, async () => {
      const { migration } = await this.#recover(stoppedPeerOf(machine, directory));
      if (migration?.kept === undefined || directoryOfServices(system) !== directory) return;
      // The installed release cannot open the migrated data.
      await new Services({ directory, mainFile: this.context.programs.mainFile, system }).start(machine);
    });
    if (!this.yes) return;
    if (!isSupervised)
      return this.print(
        'Start this machine as before. Then run the line of `orion cluster invite` on each other one.\n',
      );
    await printRecoverySteps(this.context, { directory, runner: startedRunner }, machine);
  }

  async #recover(peer: StoppedPeer): Promise<Recovery> {
    const recovery = await this.context.programs.recover({ ...peer, apply: this.yes });
    this.print(`${describe(recovery.found)}\n${describeMigration(recovery)}${outcomeOf(recovery)}\n`);
    return recovery;
  }
}

function outcomeOf({ found, begun }: Recovery): string {
  if (begun !== undefined)
    return `${found.id} is now the one voter of the cluster, in epoch ${begun.epoch}; versions continue after ${begun.index}.`;
  return [
    'Nothing was changed. Inspect the other remaining machines. Choose the one whose last entry has the highest term and, among',
    'those, the highest index. Run the command there with --yes. Writes that only the lost disks held are lost.',
  ].join('\n');
}

function describeMigration({ migration }: Recovery): string {
  if (migration === undefined) return '';
  const { kept, stopped = [] } = migration;
  if (kept === undefined) return 'This data is of an older release: --yes migrates it.\n';
  return [
    `The data is migrated. ${kept} has it as it was: delete that once all is well.\n`,
    ...stopped.map(
      (name) =>
        `service/${name} is stopped, because its last change may have given it several writers on one volume or directory. Check its replicas, then run: orion start service/${name}\n`,
    ),
  ].join('');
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
