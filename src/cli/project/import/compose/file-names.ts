// Finds and recognises Compose files. The names are in Compose's order of preference.

import { existsSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { textOfFile } from '../../input-text.ts';

const mainNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideNames = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);

const firstIn = (directory: string, names: readonly string[]): string | undefined =>
  names.map((name) => join(directory, name)).find((file) => existsSync(file));

export const composeFileIn = (directory: string): string | undefined => firstIn(directory, mainNames);

export const overrideFileIn = (directory: string): string | undefined => firstIn(directory, overrideNames);

/** Whether `path` is a Compose file, even one that does not parse, or a directory that has one. Throws `USAGE`. */
export function isCompose(path: string): boolean {
  if (!existsSync(path)) return false;
  if (statSync(path).isDirectory()) return composeFileIn(path) !== undefined;
  if (!/\.ya?ml(?:\.\w+)?$/i.test(path)) return false;
  const { text } = textOfFile(path);
  return (
    !/^apiVersion:/m.test(text) && (/compose/i.test(basename(path)) || /^(?:services|include):/m.test(text))
  );
}

export const isComposeName = (file: string): boolean => mainNames.includes(basename(file));
