// Ecosystem files of PM2 and Procfiles that `orion start` and `orion init` import.

import { existsSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { packageProgram } from './packages.ts';

const names = [
  ...['js', 'cjs', 'mjs', 'json'].map((extension) => `ecosystem.config.${extension}`),
  ...['json', 'yml', 'yaml'].map((extension) => `ecosystem.${extension}`),
  'pm2.config.js',
  'Procfile',
];

/** The name of such a file in `directory`. */
export const processFileIn = (directory: string): string | undefined =>
  names.find((name) => existsSync(join(directory, name)));

/**
 * `path` if it is such a file, or the one in the directory `path`. A directory whose program is detected stays one
 * service, so that starting it again updates that service.
 */
export function processFileAt(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  if (!statSync(path).isDirectory()) {
    return names.includes(basename(path)) || /^(?:Procfile\.|ecosystem\.)/.test(basename(path))
      ? path
      : undefined;
  }
  const name = processFileIn(path);
  return name === undefined || hasProgram(path) ? undefined : join(path, name);
}

function hasProgram(directory: string): boolean {
  try {
    return (packageProgram(directory)?.fields['runtime'] ?? 'static') !== 'static';
  } catch {
    return false; // The file says how to run what detection refuses.
  }
}
