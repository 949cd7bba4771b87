// Records that a kept log is of a replica without secrets: a file next to it, with the values that are masked for the role `readonly`.
//
// The mark says what is safe, not what is secret. So a log counts as having secrets if an earlier release kept it, or if the agent
// crashed or ran out of space before it wrote the mark.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { LogFile } from './file.ts';

export const secretFreeSuffix = '.secret-free';

/** The values to mask in a log. Undefined if it may have secrets. */
export type HiddenValues = readonly string[] | undefined;

export function hiddenValuesIn({ path }: Pick<LogFile, 'path'>): HiddenValues {
  try {
    return JSON.parse(readFileSync(path + secretFreeSuffix, 'utf8')) as readonly string[];
  } catch {
    return undefined;
  }
}

/** Moves the log of a removed replica to where it is kept. */
export function keepLog(file: LogFile, path: string, hidden: HiddenValues): void {
  rmSync(path + secretFreeSuffix, { force: true }); // A restored cluster may use the id of an attempt again.
  file.moveTo(path);
  if (hidden !== undefined && existsSync(path))
    writeFileSync(path + secretFreeSuffix, JSON.stringify(hidden), { mode: 0o600 });
}
