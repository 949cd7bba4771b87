// Writes the files of a cluster's first machine from a backup. Nothing runs meanwhile, so a failure can remove them without a loss.

import { writeFileSync } from 'node:fs';
import { readOr } from '../../platform/process/proc-files.ts';
import type { BackupHeader } from '../../protocol/backup.ts';
import type { BackupFiles, CheckedBackup } from '../../protocol/recovery.ts';
import type { Programs } from '../context.ts';
import {
  agentDirectory,
  clearMachine,
  clusterFile,
  type InstalledMachine,
  peerDirectory,
  type Place,
  restoredFile,
  writeMachine,
} from './machine.ts';
import { begin, createKeys, type Site } from './set-up.ts';

const idOf = ({ clusterId, index }: BackupHeader): string => `${clusterId} ${index}\n`;

export const isRestoredFrom = (directory: string, header: BackupHeader): boolean =>
  readOr(restoredFile(directory)) === idOf(header);

interface MachineRestore {
  readonly machine: InstalledMachine;
  readonly place: Place;
  readonly backup: BackupFiles & CheckedBackup;
  /** What identifies the recovery sheet, if the backup was fetched with one. */
  readonly sheet?: string | undefined;
}

/** The machine stays unfinished (S2 of set-up.ts). An insecure cluster becomes a secure one: the result is then its recovery key. */
export async function restoreMachine(
  site: Site,
  { machine, place, backup, sheet }: MachineRestore,
  programs: Programs,
): Promise<string | undefined> {
  const { directory } = site;
  const { name } = machine;
  await begin(site);
  try {
    writeMachine(machine, place, directory);
    await programs.restore({
      ...backup,
      configFile: clusterFile(directory),
      id: name,
      dataDir: peerDirectory(directory),
      agentDir: agentDirectory(directory),
      isAllLost: sheet !== undefined,
    });
    writeFileSync(restoredFile(directory), sheet ?? idOf(backup.header));
    return backup.isSecure ? undefined : (await createKeys(directory, { name, place })).recoveryKey;
  } catch (error) {
    clearMachine(directory);
    throw error;
  }
}
