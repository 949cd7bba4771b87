// Looks up a command as a shell does.

import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, isAbsolute, join, resolve } from 'node:path';

/** The absolute path of `name`. Relative entries of `path` are ignored, so the working directory cannot supply the program. */
export function findExecutable(name: string, path = ''): string | undefined {
  const directories = path.split(delimiter).filter(isAbsolute);
  const files = name.includes('/') ? [resolve(name)] : directories.map((directory) => join(directory, name));
  return files.find(isExecutable);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
