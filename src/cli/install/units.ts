// The systemd units of an installed machine: those in examples/systemd, with the program and the arguments of this machine.

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ownMountPoints } from '../../../agent/mounts/mount-points.ts';
import { volumesDirectoryOf } from '../../../agent/volumes/paths.ts';
import { OrionError } from '../../lib/errors.ts';
import { isWithin } from '../../lib/posix-path.ts';
import type { Program } from '../../platform/fs/installed-releases.ts';
import { proxyUser, serviceUser } from './accounts.ts';
import {
  agentArguments,
  agentDirectory,
  type InstalledMachine,
  peerArguments,
  peerDirectory,
  variablesFile,
} from './machine.ts';
import { packageDirectory } from './program.ts';
import type { System } from './system.ts';
import { filesOfUnit, flagIn, valuesOf } from './unit-files.ts';

export const peerUnit = 'orion-peer.service';
export const agentUnit = 'orion-agent.service';
export const shutdownUnit = 'orion-shutdown.service';
export const replicasUnit = 'orion-replicas.service';
/** Each applies to all scopes with its prefix: Podman's containers and their monitors, and its DNS server. */
export const podmanDropIns = ['libpod-.scope.d/orion.conf', 'run-.scope.d/orion.conf'] as const;
export const sliceDropIn = 'system.slice.d/10-orion.conf';

export const defaultDirectory = '/var/lib/orion';

export const unitHeader =
  '# Written by orion. `orion upgrade` replaces this file: make your changes with `systemctl edit`.\n';

/** How a unit starts the peer or the agent. */
export interface Daemon {
  /** Arguments of `orion`, in the syntax of `ExecStart`. */
  readonly args: string;
  readonly dataDir: string;
  readonly environmentFile: string | undefined;
}

export interface Daemons {
  readonly peer: Daemon | undefined;
  readonly agent: Daemon | undefined;
}

/** The units that start at boot. */
export const startedUnits = ({ peer, agent }: Daemons): readonly string[] => [
  ...(peer === undefined ? [] : [peerUnit]),
  ...(agent === undefined ? [] : [agentUnit]),
];

export function daemonsOf(machine: InstalledMachine, directory: string): Daemons {
  const variables = { ...machine, name: '${ORION_ID}', peers: ['${ORION_PEERS}'] };
  const daemon = (args: readonly string[], dataDir: string): Daemon => ({
    args: args.join(' '),
    dataDir,
    environmentFile: variablesFile(directory),
  });
  return {
    peer:
      machine.role === 'agent'
        ? undefined
        : daemon(peerArguments(variables, directory), peerDirectory(directory)),
    agent: daemon(agentArguments(variables, directory), agentDirectory(directory)),
  };
}

/** What the installed units start. Throws CONFIG_INVALID for a unit that starts something else. */
export function installedDaemons(system: System): Daemons {
  const daemon = (unit: string, command: string): Daemon | undefined => {
    const files = filesOfUnit(unit, system);
    if (files.length === 0) return undefined;
    const line = valuesOf(files, 'ExecStart').at(-1) ?? '';
    const args = new RegExp(`^[^'"]*\\s(${command} start\\s.*)$`).exec(line)?.[1] ?? '';
    const dataDir = flagIn(args, '--data-dir') ?? '';
    if (/^\/[\w./@+-]+$/.test(dataDir)) {
      return { args, dataDir, environmentFile: valuesOf(files.slice(0, 1), 'EnvironmentFile')[0] };
    }
    const message = `${unit} must run \`${command} start\` directly, with a plain absolute path as --data-dir: change its ExecStart`;
    throw new OrionError('CONFIG_INVALID', message);
  };
  return { peer: daemon(peerUnit, 'peer'), agent: daemon(agentUnit, 'agent') };
}

/** The program that an installed unit starts. */
export function programOfUnit(unit: string, system: System): Program | undefined {
  const line = valuesOf(filesOfUnit(unit, system), 'ExecStart').at(-1) ?? '';
  const [, node = process.execPath, main] =
    /^(?:(\S+)\s(?:.*\s)?)?(\S+)\s+(?:peer|agent) start\s/.exec(line) ?? [];
  return main !== undefined && existsSync(main) ? { node, mainFile: realpathSync(main) } : undefined;
}

/** Texts by path below /etc/systemd/system. `engineUnit`: a further unit that must outlast the replicas at shutdown. */
export function unitsOf(
  { peer, agent }: Daemons,
  program: Program,
  engineUnit?: string,
): ReadonlyMap<string, string> {
  const orion = `${program.node} ${program.mainFile}`;
  const units = new Map<string, string>();
  const add = (name: string, changes: Changes = {}): unknown =>
    units.set(name, render(name, changes, program));
  const start = ({ args, environmentFile }: Daemon, ...more: readonly string[]): Changes => ({
    ExecStart: `ExecStart=${[orion, args, ...more].join(' ')}`,
    EnvironmentFile: environmentFile && `EnvironmentFile=${environmentFile}`,
  });
  add(sliceDropIn);
  if (peer !== undefined) {
    // systemd creates a StateDirectory only below /var/lib.
    const isElsewhere = peer.dataDir !== peerDirectory(defaultDirectory);
    add(peerUnit, {
      ...start(peer),
      ...(isElsewhere && { StateDirectory: `ReadWritePaths=${peer.dataDir}` }),
    });
    units.set(peerUnit, `${units.get(peerUnit)}${afterMountsOf([peer.dataDir])}`);
  }
  if (agent !== undefined) {
    const users = Object.entries({ '--run-as': serviceUser, '--proxy-as': proxyUser });
    add(replicasUnit);
    for (const name of podmanDropIns) add(name);
    add(shutdownUnit, { ExecStop: `ExecStop=${orion} agent stop --services --data-dir ${agent.dataDir}` });
    if (engineUnit !== undefined)
      units.set(shutdownUnit, `${units.get(shutdownUnit)}\n[Unit]\nAfter=${engineUnit}\n`);
    add(agentUnit, start(agent, ...users.filter(([flag]) => flagIn(agent.args, flag) === undefined).flat()));
    units.set(agentUnit, `${units.get(agentUnit)}${afterMountsOf([volumesDirectoryOf(agent.dataDir)])}`);
  }
  return units;
}

/** By key: the line that replaces a directive, or undefined to remove it. */
type Changes = Readonly<Record<string, string | undefined>>;

function render(name: string, changes: Changes, { mainFile }: Program): string {
  const example = readFileSync(join(packageDirectory(mainFile), 'examples', 'systemd', name), 'utf8');
  const lines = example.split('\n').flatMap((line) => {
    if (line.startsWith('#')) return [];
    const [key = ''] = line.split('=');
    return key in changes ? (changes[key] ?? []) : line;
  });
  return `${unitHeader}\n${lines.join('\n').trimStart()}`;
}

/** Longer names are not valid. */
const unitNameCharsMax = 255;

/**
 * Orders a unit after the mounts of its data. systemd does not wait for a mount with `nofail` otherwise. Why not
 * `RequiresMountsFor=`: a missing disk would keep the daemon from starting, and an unmount would stop it. `WantsMountsFor=` needs
 * systemd 256. `After=` waits only for a mount that is being started, and may name one that does not exist. A section for each
 * directory above these paths, the paths themselves, and the present mount points below them.
 */
export function afterMountsOf(paths: readonly string[], mountPoints = ownMountPoints()): string {
  const all = paths.flatMap((path) => (existsSync(path) ? [path, realpathSync(path)] : [path]));
  const below = [...mountPoints].filter((point) => isWithin(point, all));
  const names = [...new Set([...all.flatMap(withParents), ...below.toSorted()].map(mountUnitOf))];
  return `\n[Unit]\nAfter=${names.filter(({ length }) => length <= unitNameCharsMax).join(' ')}\n`;
}

const withParents = (path: string): readonly string[] =>
  path === '/' ? [] : [...withParents(dirname(path)), path];

/** As `systemd-escape --path --suffix=mount`. */
function mountUnitOf(path: string): string {
  const bytes = Buffer.from(path.replaceAll(/^\/|\/$/g, '')).toString('latin1');
  return `${bytes.replaceAll(/^\.|[^\w:./]/g, hex).replaceAll('/', '-')}.mount`;
}

const hex = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
