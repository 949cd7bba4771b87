// Locates, reads and writes the user's contexts.
//
// C1. The file has mode 0600 and is replaced atomically. If it is a symbolic link, as in a dotfiles
//     repository, its target is replaced.

import { readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { decodeText } from '../../lib/text-encoding.ts';
import { type Contexts, noContexts, parseContexts, withContexts } from '../../platform/config/contexts.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { replaceFile } from '../../platform/fs/durable-file.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** By the XDG Base Directory Specification. */
export function contextFileOf(env: Environment): string {
  const given = env['XDG_CONFIG_HOME'] ?? '';
  const directory = given === '' ? join(env['HOME'] ?? homedir(), '.config') : given;
  return join(directory, 'orion', 'config.toml');
}

/** None when there is no such file. Throws CONFIG_INVALID. */
export function readContexts(env: Environment): Contexts {
  const file = contextFileOf(env);
  const text = textOf(file);
  return text === undefined ? noContexts : parseContexts(text, file);
}

/** Undefined when there is no such file. Throws CONFIG_INVALID. */
function textOf(file: string): string | undefined {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw new OrionError('CONFIG_INVALID', `cannot read the contexts: ${messageOf(error)}`, { cause: error });
  }
  return decodeText(bytes, file);
}

// C1. Throws CONFIG_INVALID when the file cannot be read or written.
export function writeContexts(env: Environment, contexts: Contexts): void {
  const file = contextFileOf(env);
  const text = textOf(file);
  try {
    makeDirectories(dirname(file), 0o700);
    const target = text === undefined ? file : realpathSync(file);
    replaceFile(target, withContexts(text ?? '', contexts), { temporary: `${target}.${process.pid}.new` });
  } catch (error) {
    throw new OrionError('CONFIG_INVALID', `cannot write the contexts: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
