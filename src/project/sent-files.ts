// Which files of a directory `source` sends to the nodes.

import { existsSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { sourceSelection } from '../platform/tar/source-selection.ts';
import { checkoutRoot } from './checkout.ts';
import { textOf } from './project.ts';

/** In rising precedence. A repository's .gitignore is not used, because its files were committed on purpose. */
export const ignoreFiles = { directory: ['.gitignore', '.orionignore'], git: ['.orionignore'] };

/** Whether `path` is `directory` or below it. Both are absolute. */
export const contains = (directory: string, path: string): boolean =>
  !/^\.\.(?:\/|$)/.test(relative(directory, path));

/** Whether `file` exists and is sent with `directory`. Both are absolute. */
export function isSent(directory: string, file: string): boolean {
  if (!contains(directory, file) || !existsSync(file)) return false;
  const fileNames = checkoutRoot() === undefined ? ignoreFiles.directory : ignoreFiles.git;
  const select = sourceSelection(directory, { fileNames, textOf });
  const parts = relative(directory, file).split('/').filter(Boolean);
  return parts.every((name, at) => {
    const inside = parts.slice(0, at).join('/');
    return select(inside)(name, statSync(join(directory, inside, name)).isDirectory());
  });
}

/** A directory that holds much more than a project, such as the user's keys. */
export const isTooBroad = (directory: string): boolean =>
  directory === homedir() || dirname(directory) === directory;
