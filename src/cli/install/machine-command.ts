// Base class of commands that manage this machine: finds its data directory, and reruns the command with
// sudo.

import { Option } from 'clipanion';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import { assertReadable } from '../../platform/fs/readable.ts';
import { OrionCommand } from '../orion-command.ts';
import { type InstalledMachine, isSetUpByHand, peerDirectory, locateMachine } from './machine.ts';
import { directoryLeftBehind, directoryOfServices } from './services.ts';
import { type System, thisSystem } from './system.ts';
import { defaultDirectory } from './units.ts';

export abstract class MachineCommand extends OrionCommand {
  dataDir = Option.String('--data-dir', {
    description: `Where this machine keeps its data (default: ${defaultDirectory}, or in your home without root)`,
  });

  protected readonly system: System = thisSystem;

  /** The data directory of this machine, existing or to be created. */
  protected get directory(): string {
    const services = this.isAboutServices
      ? (directoryOfServices(this.system) ?? directoryLeftBehind(this.system))
      : undefined;
    return resolve(this.dataDir ?? services ?? (this.system.isRoot ? defaultDirectory : this.userDirectory));
  }

  /** The default data directory of a user who is not root. */
  protected get userDirectory(): string {
    const { env } = this.context;
    return join(env['XDG_DATA_HOME'] || join(env['HOME'] ?? homedir(), '.local', 'share'), 'orion');
  }

  /** Whether the command targets the systemd services rather than a foreground installation of this user. */
  protected get isAboutServices(): boolean {
    return this.dataDir === undefined && directoryOfServices(this.system) !== undefined;
  }

  /** Throws USAGE with `hint` if this machine has no peer, and FORBIDDEN if this user cannot read its data. */
  protected machineWithPeer(hint: string): InstalledMachine {
    const { directory } = this;
    assertReadable(peerDirectory(directory));
    const machine = isSetUpByHand(directory) ? undefined : locateMachine(directory);
    if (machine !== undefined && machine.role !== 'agent') return machine;
    throw new OrionError('USAGE', `${directory} has no peer of \`orion cluster init\` or \`join\`: ${hint}`);
  }

  /** Reruns the command with sudo if it needs root. Returns false if this process should continue. */
  protected hasRunAsRoot(): boolean {
    if (!this.isAboutServices || this.system.isRoot) return false;
    this.runAsRoot();
    return true;
  }

  /** `more`: further arguments. */
  protected runAsRoot(...more: readonly string[]): void {
    this.say('This needs root, so sudo may ask for your password.');
    const line = [process.execPath, this.context.programs.mainFile, ...process.argv.slice(2), ...more];
    this.exitCode = this.system.asRoot(line);
  }
}
