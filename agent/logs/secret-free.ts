// Records that a kept log is of a replica without secrets: an empty file next to it.
//
// The mark says what is safe, not what is secret. So a log counts as having secrets if an earlier release kept it, or if the agent
// crashed or ran out of space before it wrote the mark.

import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { LogFile } from './file.ts';

export const secretFreeSuffix = '.secret-free';

export const isSecretFree = ({ path }: Pick<LogFile, 'path'>): boolean => existsSync(path + secretFreeSuffix);

/** Moves the log of a removed replica to where it is kept. */
export function keepLog(file: LogFile, path: string, hadSecrets: boolean): void {
  rmSync(path + secretFreeSuffix, { force: true }); // A restored cluster may use the id of an attempt again.
  file.moveTo(path);
  if (!hadSecrets && existsSync(path)) writeFileSync(path + secretFreeSuffix, '', { mode: 0o600 });
}
