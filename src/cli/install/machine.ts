// The data directory of an installed machine: two files that describe it, and the data of its peer and agent.
//
//   cluster.toml   the peer's configuration (src/platform/config/cluster.ts); absent without a peer
//   orion.env      machine name, cluster and peer URLs; also read by the systemd units
//   restored-from  identifies the backup or the sheet of `orion cluster init --restore`
//   fetched.backup the backup of the state, while it is restored from a sheet
//   joining-keys   the keys of a join whose outcome is unknown (src/platform/pki/joining-keys.ts)
//   peer/ agent/   data
//   service-home/  home of the user that runs services (accounts.ts)
//   logs/          logs of peer and agent when they run in a terminal
//   terminal.sock  while they do: lets other commands pause the peer (peer-pause.ts)
//   kept-backups/  backups of the state that `orion uninstall --data` has left
//
// B1. The file `unfinished` exists during setup. If a command finds it, an earlier one died, and its data is
//     removed. Directories that this program did not create are never touched.

import { existsSync, lstatSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readDiskRecords } from '../../../agent/volumes/places/disk-records.ts';
import { formatAddress, type Address } from '../../lib/address.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import { readOr } from '../../platform/process/proc-files.ts';
import type { StoppedPeer } from '../../protocol/recovery.ts';
import { withMovedPeer } from '../connection/moved-peer.ts';

/** `founder` created the cluster, `member` joined it with a peer, and `agent` has no peer. */
const roles = ['founder', 'member', 'agent'] as const;

export interface InstalledMachine {
  readonly role: (typeof roles)[number];
  /** Of its peer and its node. */
  readonly name: string;
  readonly cluster: string;
  /** URLs of peers, its own first. */
  readonly peers: readonly string[];
}

/** Where its peer is reached. */
export interface Place {
  readonly api: Address;
  readonly raft: Address;
}

export const urlOf = (api: Address): string => `https://${formatAddress(api)}`;

export const clusterFile = (directory: string): string => join(directory, 'cluster.toml');
export const variablesFile = (directory: string): string => join(directory, 'orion.env');
export const peerDirectory = (directory: string): string => join(directory, 'peer');
export const agentDirectory = (directory: string): string => join(directory, 'agent');
/** Not `home`: a data directory such as /mnt/ssd may have one already, and `clearMachine` removes this one. */
export const homeDirectory = (directory: string): string => join(directory, 'service-home');
export const logDirectory = (directory: string): string => join(directory, 'logs');
export const keptBackupsDirectory = (directory: string): string => join(directory, 'kept-backups');
export const restoredFile = (directory: string): string => join(directory, 'restored-from');
export const fetchedFile = (directory: string): string => join(directory, 'fetched.backup');
export const joiningKeysFile = (directory: string): string => join(directory, 'joining-keys');
export const terminalSocket = (directory: string): string => join(directory, 'terminal.sock');
const beginningFile = (directory: string): string => join(directory, 'unfinished');

export const stoppedPeerOf = ({ name }: InstalledMachine, directory: string): StoppedPeer => ({
  configFile: clusterFile(directory),
  id: name,
  dataDir: peerDirectory(directory),
});

/** Arguments of `orion` for its peer, as the unit has them. */
export function peerArguments({ role, name, peers }: InstalledMachine, directory: string): readonly string[] {
  const joining = role === 'member' ? ['--join', peers.join(',')] : [];
  const own = ['--config', clusterFile(directory), '--id', name, '--data-dir', peerDirectory(directory)];
  return ['peer', 'start', ...joining, ...own];
}

export function agentArguments({ name, peers }: InstalledMachine, directory: string): readonly string[] {
  const own = ['--node-id', name, '--data-dir', agentDirectory(directory)];
  return ['agent', 'start', '--peers', peers.join(','), ...own];
}

/** The machine installed in `directory`; undefined if there is none. Throws CONFIG_INVALID. */
export function readMachine(directory: string): InstalledMachine | undefined {
  const file = variablesFile(directory);
  if (!existsSync(file) || isUnfinished(directory)) return undefined;
  const values = new Map(
    readText(file)
      .split('\n')
      .flatMap((line) => {
        const [, key, value] = /^(\w+)=(.*)$/.exec(line) ?? [];
        return key === undefined || value === undefined ? [] : [[key, value] as const];
      }),
  );
  const name = values.get('ORION_ID');
  const peers = values.get('ORION_PEERS')?.split(',') ?? [];
  const cluster = values.get('ORION_CLUSTER');
  const role = roles.find((one) => one === values.get('ORION_ROLE'));
  if (name !== undefined && peers.length > 0 && cluster !== undefined && role !== undefined) {
    return { role, name, cluster, peers };
  }
  const message = `${file} was not written by \`orion cluster init\` or \`orion cluster join\`: this machine was set up by hand`;
  throw new OrionError('CONFIG_INVALID', message);
}

/** Like {@link readMachine}, for commands that connect to its peer: the first URL is that of its current address. */
export function locateMachine(directory: string): InstalledMachine | undefined {
  const machine = readMachine(directory);
  if (machine === undefined || machine.role === 'agent') return machine;
  return { ...machine, peers: withMovedPeer(machine.peers, machine.peers[0]) };
}

export const isSetUpByHand = (directory: string): boolean =>
  existsSync(variablesFile(directory)) && !/^ORION_ROLE=/m.test(readText(variablesFile(directory)));

function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw new OrionError('CONFIG_INVALID', `cannot read ${file}: ${messageOf(error)}`, { cause: error });
  }
}

/** Whether a setup has begun in the directory, and has not finished (B1). */
export const isUnfinished = (directory: string): boolean => existsSync(beginningFile(directory));

/** Throws CONFLICT if the directory holds data of another peer or agent, and USAGE if it is unusable. */
export function beginMachine(directory: string): void {
  for (const used of [peerDirectory(directory), agentDirectory(directory)]) {
    if (!existsSync(used) || entriesBesideVolumes(used).length === 0) continue;
    const message = `${used} has the data of a peer or agent already: choose another directory with --data-dir, or empty this one`;
    throw new OrionError('CONFLICT', message);
  }
  makeDataDirectory(directory, () => {
    writeFileSync(beginningFile(directory), 'a command that sets this machine up runs, or was killed\n');
    for (const own of [peerDirectory(directory), agentDirectory(directory)]) makeDirectories(own, 0o700);
  });
}

/** Throws USAGE if it cannot be created, or if `fill` fails. */
export function makeDataDirectory(directory: string, fill?: () => void): void {
  try {
    process.umask(0o022); // The peer's user reads the files that describe the machine.
    makeDirectories(directory);
    fill?.();
  } catch (error) {
    const message = `${directory} cannot be used: ${messageOf(error)}; name another directory with --data-dir`;
    throw new OrionError('USAGE', message, { cause: error });
  }
}

/** `place`: the addresses of its peer. */
export function writeMachine(machine: InstalledMachine, place: Place | undefined, directory: string): void {
  const { role, name, cluster, peers } = machine;
  const variables = {
    ORION_ID: name,
    ORION_CLUSTER: cluster,
    ORION_ROLE: role,
    ORION_PEERS: peers.join(','),
  };
  const lines = Object.entries(variables).map(([key, value]) => `${key}=${value}\n`);
  writeFileSync(
    variablesFile(directory),
    `# Who this box is: written by orion, read by its units.\n${lines.join('')}`,
  );
  if (place === undefined) return;
  const peer = [`id = "${name}"`, `api = "${urlOf(place.api)}"`, `raft = "${formatAddress(place.raft)}"`];
  const text = `# The peer of this box.\n[cluster]\nname = "${cluster}"\n\n[[peer]]\n${peer.join('\n')}\n`;
  writeFileSync(clusterFile(directory), text);
}

export const finishMachine = (directory: string): void => rmSync(beginningFile(directory), { force: true });

/** Only `orion uninstall --volumes` removes it (agent/volumes/directories.ts). */
export const volumesDirectory = (directory: string): string => join(agentDirectory(directory), 'volumes');

/** With those on named disks. */
export const volumeRoots = (directory: string): readonly string[] => [
  volumesDirectory(directory),
  ...readDiskRecords(agentDirectory(directory)).flatMap(({ root, isUsed }) => (isUsed ? root : [])),
];

/** One of orion's own directories, after its entries. If it is a mount point, its removal alone would keep them. */
export function withEntries(path: string): readonly string[] {
  const isDirectory = lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  return [...(isDirectory ? readdirSync(path).map((name) => join(path, name)) : []), path];
}

const visibleIn = (path: string): readonly string[] =>
  existsSync(path) ? readdirSync(path).filter((name) => !name.startsWith('.')) : [];

/** Also those of which the machine has only a copy, a mirror or kept data: that may be all that is left (agent/volumes/layout.ts). */
export const volumesIn = (directory: string): readonly string[] => [
  ...new Set(volumeRoots(directory).flatMap(volumesAt)),
];

function volumesAt(root: string): readonly string[] {
  const namesIn = (area: string, record: string): string[] =>
    visibleIn(join(root, area)).map(
      (entry) => /"name": ?"([^"]+)"/.exec(readOr(join(root, area, entry, record)))?.[1] ?? entry,
    );
  return [
    ...visibleIn(root),
    ...namesIn('.copies', 'copy.json'),
    ...namesIn('.kept', 'kept.json'),
    ...namesIn('.devices', 'device.json'),
  ];
}

const entriesBesideVolumes = (path: string): readonly string[] =>
  readdirSync(path)
    .filter((name) => !['volumes', 'disks.json'].includes(name))
    .map((name) => join(path, name));

/** The agent's directory, or if it has volumes, everything else in it. */
export const agentFiles = (directory: string): readonly string[] =>
  volumesIn(directory).length === 0
    ? withEntries(agentDirectory(directory))
    : entriesBesideVolumes(agentDirectory(directory));

/** Moves the peer's backups out of the reach of {@link clearMachine}. They may be the last copies of the state. */
export function keepBackups(directory: string): void {
  const backups = join(peerDirectory(directory), 'backups');
  if (!existsSync(backups)) return;
  const kept = keptBackupsDirectory(directory);
  makeDirectories(kept, 0o700);
  renameSync(backups, join(kept, new Date().toISOString().replaceAll(':', '-')));
}

/** Removes the files that describe the machine, and its data except volumes. */
export function clearMachine(directory: string): void {
  const own = [clusterFile, variablesFile, restoredFile, homeDirectory, logDirectory, terminalSocket];
  for (const path of [
    ...own.map((pathIn) => pathIn(directory)),
    ...withEntries(peerDirectory(directory)),
    ...agentFiles(directory),
  ])
    removeTreeSync(path);
  finishMachine(directory);
}
