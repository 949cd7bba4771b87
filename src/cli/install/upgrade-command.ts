// `orion upgrade`: switches the units and processes of this machine to the build that runs this command.
// With `--cluster`, see cluster-upgrade.ts.

import { Option } from 'clipanion';
import { OrionError } from '../../lib/errors.ts';
import { version } from '../../model/version.ts';
import { buildOf } from '../../platform/build.ts';
import { ClusterAccess } from '../connection/cluster-access.ts';
import { accountOf, peerUser } from './accounts.ts';
import { upgradeCluster } from './cluster-upgrade.ts';
import { MachineCommand } from './machine-command.ts';
import { installedMachine, Services } from './services.ts';
import { untilAgentRuns, untilReady } from './set-up.ts';
import { defaultDirectory, installedDaemons, startedUnits } from './units.ts';

export class UpgradeCommand extends MachineCommand {
  static override paths = [['upgrade']];
  static override usage = {
    category: 'This machine',
    description: 'Switch this machine to the installed build, or all machines to a release.',
    details:
      'Rewrites the systemd units, converts an installation of an earlier release, and restarts peer and agent. Replicas keep running. Upgrade one machine at a time. After an interruption, repeat the command.\n\nWith --cluster, it saves a backup and uploads the tarballs, one for each architecture. Then the cluster upgrades one machine at a time, the leader last. A machine that does not become healthy returns to its previous release, and the upgrade stops. This needs the role admin. Without files, it follows a running upgrade.',
    examples: [
      ['After a new build was installed', '$0 upgrade'],
      [
        'Upgrade all machines',
        '$0 upgrade --cluster orion-0.6.0-linux-x64.tar.gz orion-0.6.0-linux-arm64.tar.gz',
      ],
    ] as [string, string][],
  };

  files = Option.Rest({ name: 'FILE' });
  cluster = Option.Boolean('--cluster', false, { description: 'Upgrade all machines from release tarballs' });
  undo = Option.Boolean('--undo', false, { description: 'With --cluster: return to the previous release' });
  skip = Option.Array('--skip', [], {
    description: 'With --cluster: a machine to leave as it is; repeatable',
  });
  force = Option.Boolean('--force', false, {
    description: 'With --cluster: restart peers even if that interrupts the quorum',
  });
  backup = Option.String('--backup', {
    description: 'With --cluster: file for the backup (default: orion-TIME.backup)',
  });
  peers = Option.String('--peers', { description: 'With --cluster: comma-separated peer URLs' });
  contextName = Option.String('--context', { description: 'With --cluster: context to use' });

  protected override get isAboutServices(): boolean {
    return true;
  }

  protected override async run(): Promise<void> {
    const { files, undo, skip, force, backup, peers, contextName: context } = this;
    if (this.cluster) {
      const { client } = new ClusterAccess({ peers, context, env: this.context.env });
      this.exitCode = await upgradeCluster(client, this, (text) => this.say(text));
    } else if ([...files, ...skip, undo, force, backup, peers, context].some(Boolean)) {
      const hint = 'to upgrade only this machine, run `upgrade` from the new release';
      throw new OrionError('USAGE', `these arguments need --cluster; ${hint}`);
    } else {
      await this.#upgradeMachine();
    }
  }

  async #upgradeMachine(): Promise<void> {
    const { system } = this;
    const daemons = installedDaemons(system);
    const units = startedUnits(daemons);
    if (units.length === 0) {
      const hint = 'if peer and agent run in a terminal, restart them there';
      throw new OrionError('USAGE', `orion has no systemd units on this machine: ${hint}`);
    }
    if (this.hasRunAsRoot()) return;
    const { machine, directory = defaultDirectory } = installedMachine(system) ?? {};
    if (this.dataDir !== undefined && this.directory !== directory) {
      throw new OrionError(
        'USAGE',
        `the units of this machine do not use ${this.directory}: omit --data-dir`,
      );
    }
    if (daemons.peer !== undefined) await this.context.programs.assertRecentData(daemons.peer.dataDir);
    const wereKeysShared = daemons.peer !== undefined && accountOf(peerUser, system) === undefined;
    const runner = new Services({ directory, mainFile: this.context.programs.mainFile, system });
    this.say(`switching ${units.join(' and ')} to orion ${buildOf(version)}`);
    await runner.install(daemons);
    if (daemons.agent !== undefined) await untilAgentRuns(runner, daemons.agent.dataDir);
    if (machine !== undefined && machine.role !== 'agent') await untilReady({ directory, runner }, machine);
    this.say('this machine is upgraded; `orion doctor` checks it');
    if (machine === undefined && daemons.peer !== undefined) {
      this.say('Before the next machine, wait until `orion cluster status` shows this peer as connected.');
    } else if (wereKeysShared) {
      this.say(
        "Until now, services could read the peer's keys. If one may have been compromised, run `orion cert rotate` and `orion cert rotate --finish` after the last machine.",
      );
    }
  }
}
