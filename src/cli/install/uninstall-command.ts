// `orion uninstall`: removes from this machine what `orion cluster init` and `orion cluster join` have put there.

import { Option } from 'clipanion';
import { existsSync, readdirSync } from 'node:fs';
import { MachineNames } from '../../../agent/network/names/machine-names.ts';
import { freeNames } from '../../../agent/runtimes/containers/placeholders.ts';
import { returnPaths } from '../../../agent/volumes/host-paths/leaving.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import { confirm } from '../confirm.ts';
import { removeAccounts } from './accounts.ts';
import { MachineCommand } from './machine-command.ts';
import {
  agentDirectory,
  agentFiles,
  clearMachine,
  homeDirectory,
  isUnfinished,
  joiningKeysFile,
  keepBackups,
  keptBackupsDirectory,
  locateMachine,
  variablesFile,
  volumeRoots,
  volumesIn,
  withEntries,
} from './machine.ts';
import { isPeerHere } from './neighbours.ts';
import { directoryLeftBehind, Services } from './services.ts';
import { assertDevicesClosed } from './synchronous.ts';

export class UninstallCommand extends MachineCommand {
  static override paths = [['uninstall']];
  static override usage = {
    category: 'This machine',
    description: 'Remove peer, agent and services from this machine.',
    details:
      'Without --data, the data is kept, and `orion cluster init` starts this machine again with it. Volumes and backups are kept unless you also pass --volumes. The program that you run is kept too.',
    examples: [['Also remove all data', '$0 uninstall --data --volumes']] as [string, string][],
  };

  data = Option.Boolean('--data', false, {
    description: 'Also remove the data: state of the peer, keys, logs and home directory of services',
  });
  volumes = Option.Boolean('--volumes', false, {
    description: 'With --data: also remove the volumes, copies and backups on this machine',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  /** Also after the units are gone, unless this user has data of their own. */
  protected override get isAboutServices(): boolean {
    if (super.isAboutServices) return true;
    if (this.dataDir !== undefined || existsSync(variablesFile(this.userDirectory))) return false;
    return directoryLeftBehind(this.system) !== undefined;
  }

  protected override async run(): Promise<void> {
    if (this.volumes && !this.data) throw new OrionError('USAGE', '--volumes needs --data');
    if (this.hasRunAsRoot()) return;
    const { directory } = this;
    const { programs } = this.context;
    const machine = locateMachine(directory);
    const volumes = this.data ? volumesIn(directory) : [];
    const hasVolumes = this.volumes && volumes.length > 0;
    const backups = keptBackupsDirectory(directory);
    const hasBackups = this.volumes && existsSync(backups);
    const hasData =
      hasVolumes || hasBackups || (this.data && (machine !== undefined || isUnfinished(directory)));
    const services = new Services({ directory, mainFile: programs.mainFile, system: this.system });
    const installed = this.isAboutServices ? services.installed() : [];
    const found = [
      ...installed,
      ...(hasData ? [`the data in ${directory}`] : []),
      ...(hasVolumes ? [`the volumes ${volumes.join(', ')}`] : []),
    ];
    if (found.length === 0) {
      const hint = machine === undefined ? '' : `; --data removes ${directory}`;
      throw new OrionError('USAGE', `no services of orion are installed here${hint}`);
    }
    if (installed.length === 0 && machine !== undefined && (await isPeerHere(machine, directory))) {
      throw new OrionError('CONFLICT', `${machine.name} runs in a terminal: stop it there with Ctrl-C first`);
    }
    const consequence = `this stops the services on this machine, and removes ${found.join(', ')}`;
    if (!this.yes) await confirm(this.context, consequence);
    else this.say(consequence);
    await programs.stopAgent(agentDirectory(directory), { services: true });
    assertDevicesClosed(directory, this.system);
    for (const sentence of await returnPaths(agentDirectory(directory), hasVolumes)) this.say(sentence);
    if (installed.length > 0) await services.remove();
    // An agent that was not running has left them.
    if (this.system.isRoot) await new MachineNames(agentDirectory(directory), this.system.root).remove();
    await freeNames(agentDirectory(directory)).catch((error: unknown) =>
      this.say(`warning: its stopped containers stay, with the label orion.agent: ${messageOf(error)}`),
    );
    const releases = this.system.isRoot ? services.releases() : [];
    if (releases.length > 0) this.say(`the program is kept; \`sudo rm -r ${releases.join(' ')}\` removes it`);
    if (!hasData) return;
    if (!this.volumes) keepBackups(directory);
    const mounts = [
      homeDirectory(directory),
      joiningKeysFile(directory),
      ...(hasBackups ? [backups] : []),
      ...(hasVolumes
        ? [...volumeRoots(directory), agentDirectory(directory)].flatMap(withEntries)
        : agentFiles(directory)),
    ].flatMap((path) => removeTreeSync(path));
    clearMachine(directory);
    if (readdirSync(directory).length === 0) mounts.push(...removeTreeSync(directory));
    for (const point of new Set(mounts)) this.say(`${point} is a mount point, and is kept`);
    const removal = `\`orion uninstall --data --volumes --data-dir ${directory}\` removes them`;
    if (existsSync(backups)) this.say(`the backups of the state are kept in ${backups}; ${removal}`);
    const keepsVolumes = volumes.length > 0 && !hasVolumes;
    if (keepsVolumes)
      this.say(
        `the volumes ${volumes.join(', ')} are kept in ${volumeRoots(directory).join(', ')}; ${removal}`,
      );
    try {
      // The files in volumes belong to these users.
      if (this.system.isRoot && !keepsVolumes) removeAccounts(directory, this.system);
    } catch (error) {
      this.say(`warning: ${messageOf(error)}`);
    }
    if (machine === undefined) return;
    const commands = [
      ...(machine.role === 'agent' ? [] : [`orion cluster remove ${machine.name}`]),
      `orion node remove ${machine.name}`,
    ];
    this.say(
      `The cluster still waits for this machine. If it will not return, run on another machine:\n  ${commands.join('\n  ')}`,
    );
  }
}
