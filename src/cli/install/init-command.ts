// `orion cluster init`: creates a cluster with this machine as its first member.

import { Option } from 'clipanion';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { addressOfUrl } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { sheetCommand } from '../../model/volumes/targets.ts';
import { loadCluster } from '../../platform/config/cluster.ts';
import { engineSocket } from '../../platform/engine/engine-socket.ts';
import { assertKeyOf, readSheet, type Sheet } from '../../platform/recovery-sheet/sheet.ts';
import { textOfFile } from '../../project/input-text.ts';
import type { BackupFiles, CheckedBackup } from '../../protocol/recovery.ts';
import { timeText } from '../../views/time.ts';
import { VolumeNames } from '../../views/volumes/volume-names.ts';
import { exitFailed } from '../exit.ts';
import { InstalledCommand } from './installed-command.ts';
import {
  fetchedFile,
  finishMachine,
  type InstalledMachine,
  makeDataDirectory,
  readMachine,
  urlOf,
} from './machine.ts';
import { writeKeys } from './manual-keys.ts';
import { clientOfCaller, joinStep, printInstallLine } from './next-steps.ts';
import { ownName, ownPlace } from './own-name.ts';
import { printRecoverySteps } from './recovery-steps.ts';
import { isRestoredFrom, restoreMachine } from './restore-machine.ts';
import { discard, bootstrapMachine, removeUnfinished, type Site } from './set-up.ts';
import { fetchState } from './sheet/fetch-state.ts';
import { renderRows } from './sheet/outcome.ts';
import { askForKey, assertGone, type Dialogue, requireProgram } from './sheet/preparation.ts';
import { finishRecovery, isRecoveredFrom, originOf } from './sheet/recovery.ts';

export class ClusterInitCommand extends InstalledCommand {
  static override paths = [['cluster', 'init']];
  static override usage = {
    category: 'Cluster',
    description: 'Create a cluster with this machine as its first member.',
    details:
      'The cluster is secure: it requires TLS and authentication. The command starts a peer and an agent, logs you in, and prints the recovery key and the join command for the next machine. With --restore and a recovery sheet, this machine replaces all lost ones, and restores the state and the volumes from their backups. It exits with status 1 if something is not back. With a backup file, it restores only the state, and takes over the node of its name.',
    examples: [
      ['On the first machine', '$0 cluster init'],
      ['Without systemd', '$0 cluster init --foreground'],
      ['After the loss of all machines', '$0 cluster init --restore sheet.txt'],
      ['From a backup file', '$0 cluster init --restore home.backup --key recovery.key'],
    ] as [string, string][],
  };

  name = Option.String('--name', {
    description: 'Name of the cluster (default: home, or that in the backup)',
  });
  restore = Option.String('--restore', {
    description: 'Recovery sheet or backup file to restore the cluster from',
  });
  key = Option.String('--key', { description: 'With --restore: file with the recovery key' });
  at = Option.String('--at', {
    description: 'With a sheet: name or id of the backup of the state (default: the newest)',
  });

  config = Option.String('--config', {
    description:
      'cluster.toml of peers that you start yourself: write their keys to --data-dir, and log in once they run',
  });

  protected override async run(): Promise<void> {
    if (this.config !== undefined) return this.#initByHand(this.config);
    const { name: cluster = 'home' } = this;
    if (!namePattern.test(cluster)) throw new OrionError('USAGE', `--name ${cluster}: ${nameRule}`);
    if (this.key !== undefined && this.restore === undefined)
      throw new OrionError('USAGE', '--key needs --restore');
    if (this.hasRunAsRoot()) return;
    const sheet = this.restore === undefined ? undefined : readSheet(this.restore);
    if (sheet !== undefined) return this.#recover(sheet);
    if (this.at !== undefined) throw new OrionError('USAGE', '--at needs --restore with a recovery sheet');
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
      `Cluster ${cluster} runs. Its recovery key restores it from a backup if all machines are lost. Keep it on paper:\n  ${recoveryKey}\n${joinStep(invitation)}`,
    );
    finishMachine(directory);
    await printInstallLine(this.context, site, machine, invitation);
    await this.stay();
  }

  async #initByHand(file: string): Promise<void> {
    if (this.dataDir === undefined || this.restore !== undefined)
      throw new OrionError('USAGE', '--config needs --data-dir, and takes no --restore');
    const { directory } = this;
    const config = loadCluster(file, { isEncrypted: true });
    const recoveryKey = await writeKeys(config, directory);
    if (recoveryKey !== undefined) this.print(`Keep the recovery key on paper:\n\n  ${recoveryKey}\n\n`);
    this.say(
      `copy ${directory}/ID/peer and agent to each machine as its data directories, and start them; waiting`,
    );
    const { name: cluster, peers } = config;
    const urls = peers.map(({ api }) => urlOf(addressOfUrl(api)));
    const machine: InstalledMachine = { role: 'founder', name: peers[0]?.id ?? '', cluster, peers: urls };
    const runner = { failure: () => undefined, logs: 'start all peers, and repeat this command' };
    await this.openAccess({ directory: join(directory, machine.name), runner }, machine);
    this.print(
      `Cluster ${cluster} runs. Delete ${directory} once each machine has its keys: they give full access.\n`,
    );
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

  async #recover(sheet: Sheet): Promise<void> {
    const { directory, context } = this;
    const existing = readMachine(directory);
    if (existing !== undefined) {
      if (!isRecoveredFrom(directory, sheet)) throw hasCluster(existing);
      await this.assertNotInTerminal(existing, directory);
    }
    const { site, machine } =
      existing === undefined
        ? await this.#writeRecovered(sheet)
        : { site: { directory, runner: this.runner(directory) }, machine: existing };
    await site.runner.start(machine);
    await this.openAccess(site, machine);
    const client = await clientOfCaller(context, site, machine);
    this.volumeNames = new VolumeNames((await client.listAll('volumes')).items);
    const rows = await finishRecovery(
      site,
      { client, node: machine.name, env: context.env, say: (text) => this.say(text) },
      sheet,
    );
    this.print(`\nCluster ${machine.cluster} runs again.\n\n${renderRows(rows, this.tableStyle('table'))}\n`);
    for (const { spec, status } of (await client.listAll('addresses')).items)
      if (spec.node !== undefined && status.state === 'active' && status.holder === machine.name)
        this.print(`This machine also answers at ${spec.address}, the address of ${spec.node}.\n`);
    this.print('`orion export app/NAME --compose` gives you the Compose file of an app.\n');
    this.print(`A restored cluster needs a new sheet: print it with \`${sheetCommand}\`.\n`);
    this.detail('`orion cluster invite --install` adds machines.');
    if (this.isAboutServices && rows.some(({ state }) => state === 'not back')) this.exitCode = exitFailed;
    await this.stay();
  }

  async #writeRecovered(sheet: Sheet): Promise<{ readonly site: Site; readonly machine: InstalledMachine }> {
    const { directory, context, system, yes } = this;
    const dialogue: Dialogue = { context, system, yes, say: (text) => this.say(text) };
    const given = this.key === undefined ? sheet.recoveryKey : textOfFile(this.key);
    const recoveryKey = given ?? (await askForKey(sheet, dialogue));
    assertKeyOf(sheet, recoveryKey);
    await requireProgram({ programs: ['restic'], name: 'restic', purpose: 'the recovery' }, dialogue);
    makeDataDirectory(directory);
    const files = { backupFile: fetchedFile(directory), recoveryKey };
    try {
      await fetchState(sheet, { recoveryKey, at: this.at, file: files.backupFile }, dialogue);
      const backup = { ...files, ...(await context.programs.checkBackup(files)) };
      await assertGone(sheet, backup);
      if (backup.hasContainers && engineSocket(context.env) === undefined)
        await requireProgram(
          { programs: ['docker', 'podman'], name: 'docker.io', purpose: 'an app' },
          dialogue,
        );
      const site = { directory, runner: this.runner(directory) };
      const origin = originOf(sheet, new Date(backup.header.takenAt).toISOString());
      return { site, machine: await this.#writeRestored(site, backup, origin) };
    } finally {
      rmSync(files.backupFile, { force: true });
    }
  }

  async #writeRestored(
    site: Site,
    backup: BackupFiles & CheckedBackup,
    sheet?: string,
  ): Promise<InstalledMachine> {
    const name = ownName(this.id);
    await removeUnfinished(site);
    const place = await ownPlace(this.address);
    await this.openFirewall(place);
    const cluster = this.name ?? backup.header.name;
    const machine: InstalledMachine = { role: 'founder', name, cluster, peers: [urlOf(place.api)] };
    const time = timeText(backup.header.takenAt);
    this.say(`restoring cluster ${cluster} as of ${time} on this machine, ${name} (${place.api.host})`);
    const recoveryKey = await restoreMachine(site, { machine, place, backup, sheet }, this.context.programs);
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
    role === 'agent' ? '' : ' `orion cluster takeover` continues from its own data, which may be newer.';
  return new OrionError(
    'CONFLICT',
    `this machine belongs to cluster ${cluster}, and a restore overwrites nothing.${recover} To restore here, run \`orion uninstall --data\`, which keeps volumes and backups.`,
  );
}
