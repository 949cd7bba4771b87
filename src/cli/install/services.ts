// Runs the peer and the agent as systemd services, which start at boot.
//
// V1. `install` creates an installation, converts one of an earlier release, or resumes an interrupted one:
//     each step checks the current state.
// V2. The agent is stopped last, and only briefly: after ten seconds without it, other nodes would replace
//     its replicas.

import { existsSync, readdirSync, rmdirSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { moveReplicaGroups } from '../../../agent/runtimes/process/cgroups.ts';
import { OrionError } from '../../lib/errors.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { InstalledReleases } from '../../platform/fs/installed-releases.ts';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import {
  type Account,
  accountOf,
  ensureAccount,
  ensureHome,
  gitUser,
  peerUser,
  proxyUser,
  serviceUser,
} from './accounts.ts';
import { commandLinks, linkCommand } from './command-link.ts';
import { revokeEngineAccess, rootlessManager } from './engine-access.ts';
import {
  type InstalledMachine,
  homeDirectory,
  isSetUpByHand,
  locateMachine,
  variablesFile,
} from './machine.ts';
import {
  assertOutOfReach,
  handOver,
  reclaimConfig,
  reclaimDirectory,
  reclaimVariables,
} from './ownership.ts';
import { copyDirectories, installProgram, isCopy } from './program.ts';
import type { Runner } from './runner.ts';
import type { System } from './system.ts';
import { filesOfUnit, flagIn, unitPath, valuesOf } from './unit-files.ts';
import { assertConvertible, writeUnit } from './unit-writer.ts';
import {
  agentUnit,
  type Daemon,
  type Daemons,
  daemonsOf,
  installedDaemons,
  peerUnit,
  podmanDropIns,
  programOfUnit,
  replicasUnit,
  shutdownUnit,
  sliceDropIn,
  startedUnits,
  unitsOf,
} from './units.ts';

const dropIns = [...podmanDropIns, sliceDropIn];

export interface ServicesOptions {
  /** The machine's data directory. */
  readonly directory: string;
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
  readonly system: System;
}

/** The data directory of the installed services; undefined if there are none. */
export function directoryOfServices(system: System): string | undefined {
  const [file] = valuesOf(filesOfUnit(agentUnit, system).slice(0, 1), 'EnvironmentFile');
  return file !== undefined && basename(file) === 'orion.env' ? dirname(file) : undefined;
}

/** Undefined if there are no units, or an administrator wrote them. */
export function installedMachine(
  system: System,
): { readonly machine: InstalledMachine; readonly directory: string } | undefined {
  const directory = directoryOfServices(system);
  if (directory === undefined || isSetUpByHand(directory)) return undefined;
  const machine = locateMachine(directory);
  return machine && { machine, directory };
}

/** The data that `orion uninstall` left. The home of the service user still leads to it. */
export function directoryLeftBehind(system: System): string | undefined {
  const home = accountOf(serviceUser, system)?.home;
  return home && [home, dirname(home)].find((directory) => existsSync(variablesFile(directory)));
}

/** Throws USAGE for a directory that services cannot use. */
export function assertUsable(directory: string): void {
  if (/^[\w./@+-]+$/.test(directory) && !/^\/(home|root|tmp|run)\//.test(`${directory}/`)) return;
  const message = `services cannot keep data in ${directory}: choose a directory outside home directories, without spaces, with --data-dir`;
  throw new OrionError('USAGE', message);
}

export class Services implements Runner {
  readonly logs = 'see `journalctl -u orion-peer -u orion-agent`';
  readonly #options: ServicesOptions;
  #failure: string | undefined;

  constructor(options: ServicesOptions) {
    this.#options = options;
  }

  async start(machine: InstalledMachine): Promise<void> {
    const { directory, system } = this.#options;
    const own = daemonsOf(machine, directory);
    // Installed units may have more arguments, such as labels.
    const { peer, agent } = directoryOfServices(system) === directory ? installedDaemons(system) : own;
    // Without --join, a first machine that has joined again would start a cluster of its own.
    const lacksJoin = machine.role === 'member' && flagIn(peer?.args ?? '', '--join') === undefined;
    await this.install({ peer: lacksJoin ? own.peer : (peer ?? own.peer), agent });
  }

  /** V1. Ends with a restart of the daemons. Throws CONFLICT, before it stops anything, for files that root cannot trust. */
  async install(daemons: Daemons): Promise<void> {
    process.once('SIGINT', () => (this.#failure = 'interrupted'));
    process.umask(0o022); // Every user reads the program and the units.
    const { directory, mainFile, system } = this.#options;
    const { peer, agent } = daemons;
    assertConvertible(agentUnit, system);
    const user = ensureAccount(serviceUser, system, homeDirectory(directory));
    this.#reclaim(daemons, user);
    const source = { node: process.execPath, mainFile };
    const previous = programOfUnit(agentUnit, system) ?? programOfUnit(peerUnit, system);
    const program = await installProgram(source, system);
    if (agent !== undefined) {
      ensureAccount(proxyUser, system);
      ensureAccount(gitUser, system);
      ensureHome(directory, user, system);
      revokeEngineAccess(user, system);
    }
    for (const [name, text] of unitsOf(daemons, program, rootlessManager(system)))
      writeUnit(name, text, system);
    if (peer !== undefined) this.#handOverPeer(peer, user);
    system.run('systemctl', 'daemon-reload');
    system.run('systemctl', 'enable', ...startedUnits(daemons));
    if (agent !== undefined) this.#moveReplicas();
    system.run('systemctl', 'restart', ...startedUnits(daemons)); // V2
    linkCommand(source, program, system);
    // The previous release is the way back, also after this command is repeated.
    if (previous !== undefined && previous.mainFile !== program.mainFile)
      await new InstalledReleases(system.root).prune([program, previous]);
  }

  /** Release 0.2.0 kept the cgroups of replicas in the agent's unit, where they keep the agent from starting (orion-replicas.service). */
  #moveReplicas(): void {
    const { system } = this.#options;
    const [from, to] = [`/system.slice/${agentUnit}`, `/system.slice/${replicasUnit}`];
    if (!existsSync(`${system.root}/sys/fs/cgroup${from}/agent`)) return;
    system.run('systemctl', 'start', replicasUnit);
    system.run('systemctl', 'stop', agentUnit);
    moveReplicaGroups({ from, to });
  }

  /** Puts everything that decides what root runs out of the reach of services. The agent converts its own directory. */
  #reclaim({ peer, agent }: Daemons, user: Account): void {
    const { directory, system } = this.#options;
    makeDirectories(directory);
    reclaimDirectory(directory, user);
    assertOutOfReach(homeDirectory(directory), user);
    for (const daemon of [peer, agent]) if (daemon !== undefined) assertOutOfReach(daemon.dataDir, user);
    const installed = [peerUnit, agentUnit].flatMap((unit) =>
      valuesOf(filesOfUnit(unit, system), 'EnvironmentFile'),
    );
    for (const file of new Set([variablesFile(directory), ...installed]))
      reclaimVariables(file.replace(/^-/, ''), user);
  }

  #handOverPeer({ args, dataDir }: Daemon, user: Account): void {
    const { system } = this.#options;
    const owner = ensureAccount(peerUser, system);
    const config = flagIn(args, '--config');
    if (config !== undefined && existsSync(config)) reclaimConfig(config, user, owner);
    makeDirectories(dataDir, 0o700);
    const { uid, mode } = statSync(dataDir);
    if (uid === owner.uid && (mode & 0o077) === 0) return;
    system.run('systemctl', 'stop', peerUnit);
    handOver(dataDir, user, owner);
  }

  /** Only an interrupt ends the wait, because systemd restarts a daemon that exits. */
  failure(): string | undefined {
    return this.#failure;
  }

  /** They outlast `remove`, because they are the command `orion` on a machine without Node. */
  releases(): readonly string[] {
    const { system } = this.#options;
    const { directory } = new InstalledReleases(system.root);
    return [...commandLinks(system), ...(existsSync(directory) ? [directory] : [])];
  }

  /** The paths that `remove` deletes. */
  installed(): readonly string[] {
    const { system } = this.#options;
    const units = [peerUnit, agentUnit, shutdownUnit, replicasUnit, ...dropIns];
    const paths = units.map((name) => unitPath(name, system)).filter((path) => existsSync(path));
    return [...paths, ...copyDirectories(system).filter(isCopy)];
  }

  async remove(): Promise<void> {
    const { system } = this.#options;
    const paths = this.installed();
    const units = [peerUnit, agentUnit, replicasUnit].filter((name) =>
      paths.includes(unitPath(name, system)),
    );
    if (units.length > 0) system.run('systemctl', 'disable', '--now', ...units);
    for (const path of paths) removeTreeSync(path);
    for (const directory of dropIns.map((name) => dirname(unitPath(name, system))))
      if (existsSync(directory) && readdirSync(directory).length === 0) rmdirSync(directory);
    if (units.length > 0) system.run('systemctl', 'daemon-reload');
  }
}
