// Finds and recognises Compose files.

import { existsSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { mainFileIn } from '../../../importing/compose/load/file-names.ts';
import { textOfFile } from '../../input-text.ts';

export const composeFileIn = (directory: string): string | undefined =>
  mainFileIn({ isFile: existsSync }, directory);

/** Whether `path` is a Compose file, even one that does not parse, or a directory that has one. Throws `USAGE`. */
export function isCompose(path: string): boolean {
  if (!existsSync(path)) return false;
  if (statSync(path).isDirectory()) return composeFileIn(path) !== undefined;
  if (!/\.ya?ml(?:\.\w+)?$/i.test(path)) return false;
  const text = textOfFile(path);
  return (
    !/^apiVersion:/m.test(text) && (/compose/i.test(basename(path)) || /^(?:services|include):/m.test(text))
  );
}
