// Environment files of imported services. The manifest refers to them by name, so that their secrets are not
// copied.

import { parseEnvFile } from '../env-file.ts';
import { textOfFile } from '../input-text.ts';

/** Throws `USAGE`, and INVALID for a line that programs read differently. */
export const variablesOfFile = (file: string): Readonly<Record<string, string>> =>
  parseEnvFile(textOfFile(file).text, file);

/** Whether agents set the variable `name` themselves: a manifest cannot have it. */
export const isToldByAgents = (name: string): boolean => /^(?:PORT(?:_.*)?|ORION_.*)$/.test(name);
