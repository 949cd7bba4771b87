// `orion cluster init`: creates a cluster with this machine as its first member.

import { Option } from 'clipanion';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import type { BackupFiles, CheckedBackup } from '../../protocol/recovery.ts';
import { timeText } from '../../views/time.ts';
import { isolationCommand, offerIsolation } from '../isolation.ts';
import { clientOfPeer } from './cluster-facts.ts';
import { InstalledCommand } from './installed-command.ts';
import { finishMachine, type InstalledMachine, readMachine, urlOf } from './machine.ts';
import { printInstallLine } from './next-steps.ts';
import { ownName, ownPlace } from './own-name.ts';
import { printRecoverySteps } from './recovery-steps.ts';
import { isRestoredFrom, restoreMachine } from './restore-machine.ts';
import { discard, bootstrapMachine, removeUnfinished, type Site } from './set-up.ts';

export class ClusterInitCommand extends InstalledCommand {
  static override paths = [['cluster', 'init']];
  static override usage = {
    category: 'Cluster',
    description: 'Create a cluster with this machine as its first member.',
    details:
      'The cluster is secure: it requires TLS and authentication. The command starts a peer and an agent, logs you in, and prints the recovery key and the join command for the next machine. With --restore, the cluster has everything in the backup, and this machine takes over the node of its name.',
    examples: [
      ['On the first machine', '$0 cluster init'],
      ['Without systemd', '$0 cluster init --foreground'],
      ['After the loss of all machines', '$0 cluster init --restore home.backup --key recovery.key'],
    ] as [string, string][],
  };

  name = Option.String('--name', {
    description: 'Name of the cluster (default: home, or that in the backup)',
  });
  restore = Option.String('--restore', { description: 'Backup file to restore the cluster from' });
  key = Option.String('--key', { description: 'With --restore: file with the recovery key' });

  protected override async run(): Promise<void> {
    const { name: cluster = 'home' } = this;
    if (!namePattern.test(cluster)) throw new OrionError('USAGE', `--name ${cluster}: ${nameRule}`);
    if (this.key !== undefined && this.restore === undefined)
      throw new OrionError('USAGE', '--key needs --restore');
    if (this.hasRunAsRoot()) return;
    if (this.restore !== undefined) return this.#restore({ backupFile: this.restore, keyFile: this.key });
    const { directory } = this;
    const existing = readMachine(directory);
    if (existing !== undefined) return this.continueMachine(existing, directory, this.name);
    const name = ownName(this.id);
    const site = { directory, runner: this.runner(directory) };
    await removeUnfinished(site);
    const place = await ownPlace(this.address);
    await this.openFirewall(place);
    this.say(`starting cluster ${cluster} on this machine, ${name} (${place.api.host})`);
    const { machine, recoveryKey, invitation } = await bootstrapMachine(site, { cluster, name, place });
    try {
      await this.openAccess(site, machine);
    } catch (error) {
      await discard(site);
      throw error;
    }
    this.print(
      [
        `Cluster ${cluster} runs. Its recovery key restores it from a backup if all machines are lost. Keep it on paper:`,
        `  ${recoveryKey}`,
        'On the next machine, within 15 minutes:',
        `  orion cluster join ${invitation}`,
        '',
      ].join('\n\n'),
    );
    finishMachine(directory);
    await printInstallLine(this.context, site, machine, invitation);
    await this.#offerIsolation(machine);
    await this.stay();
  }

  /** The cluster runs whatever happens here. */
  async #offerIsolation(machine: InstalledMachine): Promise<void> {
    if (this.yes) return;
    const client = clientOfPeer(machine, this.directory, 'init');
    try {
      await offerIsolation(client, { context: this.context, say: (text) => this.say(text) });
    } catch (error) {
      if (!isOrionError(error)) throw error;
      this.say(`warning: ${error.message}; \`${isolationCommand}\` turns strict isolation on`);
    }
  }

  async #restore(files: BackupFiles): Promise<void> {
    const { directory } = this;
    const backup = { ...files, ...(await this.context.programs.checkBackup(files)) };
    const existing = readMachine(directory);
    if (existing !== undefined) {
      if (!isRestoredFrom(directory, backup.header)) throw hasCluster(existing);
      await this.assertNotInTerminal(existing, directory);
    }
    const site = { directory, runner: this.runner(directory) };
    const machine = existing ?? (await this.#writeRestored(site, backup));
    await site.runner.start(machine);
    await this.openAccess(site, machine);
    this.print(`Cluster ${machine.cluster} runs again.\n\n`);
    await printRecoverySteps(this.context, site, machine);
    await this.stay();
  }

  async #writeRestored(site: Site, backup: BackupFiles & CheckedBackup): Promise<InstalledMachine> {
    const name = ownName(this.id);
    await removeUnfinished(site);
    const place = await ownPlace(this.address);
    await this.openFirewall(place);
    const cluster = this.name ?? backup.header.name;
    const machine: InstalledMachine = { role: 'founder', name, cluster, peers: [urlOf(place.api)] };
    const time = timeText(backup.header.takenAt);
    this.say(`restoring cluster ${cluster} as of ${time} on this machine, ${name} (${place.api.host})`);
    const recoveryKey = await restoreMachine(site, { machine, place, backup }, this.context.programs);
    if (recoveryKey !== undefined)
      this.print(
        `The cluster was insecure, and is secure now. Keep its recovery key on paper:\n\n  ${recoveryKey}\n\n`,
      );
    finishMachine(site.directory);
    return machine;
  }
}

function hasCluster({ cluster, role }: InstalledMachine): OrionError {
  const recover =
    role === 'agent' ? '' : ' `orion cluster recover` continues from its own data, which may be newer.';
  return new OrionError(
    'CONFLICT',
    `this machine belongs to cluster ${cluster}, and a restore overwrites nothing.${recover} To restore here, run \`orion uninstall --data\`, which keeps volumes and backups.`,
  );
}
