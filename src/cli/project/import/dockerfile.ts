// Reads from a Dockerfile how to run the program in a directory; orion runs the directory without building an
// image.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { splitShellWords } from '../../../model/manifest/shell-words.ts';
import { textOf } from '../project.ts';

export interface Recipe {
  /** Of its last stage. */
  readonly command: readonly string[] | undefined;
  readonly exposed: readonly number[];
  readonly variables: Readonly<Record<string, string>>;
}

/** Undefined without such a file. */
export function recipeIn(directory: string, file = 'Dockerfile'): Recipe | undefined {
  const path = join(directory, file);
  if (!existsSync(path)) return undefined;
  const lines = textOf(path)
    .replaceAll(/^\s*#.*$/gm, '')
    .replaceAll(/\\\r?\n/g, ' ')
    .split(/\r?\n/);
  let entrypoint: readonly string[] | undefined;
  let command: readonly string[] | undefined;
  let exposed: readonly number[] = [];
  let variables: Readonly<Record<string, string>> = {};
  for (const line of lines) {
    const [, word = '', rest = ''] = /^\s*([A-Za-z]+)\s+(.*?)\s*$/.exec(line) ?? [];
    switch (word.toUpperCase()) {
      case 'FROM':
        entrypoint = undefined;
        command = undefined;
        exposed = [];
        variables = {};
        break;
      case 'ENTRYPOINT':
        entrypoint = commandIn(rest);
        break;
      case 'CMD':
        command = commandIn(rest);
        break;
      case 'EXPOSE':
        exposed = [...exposed, ...[...rest.matchAll(/\d+/g)].map(([port]) => Number(port))];
        break;
      case 'ENV':
        variables = { ...variables, ...variablesIn(rest) };
        break;
      default:
    }
  }
  const words = [...(entrypoint ?? []), ...(command ?? [])];
  return { command: words.length === 0 ? undefined : words, exposed, variables };
}

/** `["node", "server.js"]`, or a line for the shell. */
function commandIn(text: string): readonly string[] {
  try {
    const value: unknown = JSON.parse(text);
    if (Array.isArray(value)) return value.map(String);
  } catch {
    // Not JSON, so it is the shell form.
  }
  return shellCommand(text);
}

/** Converts a shell command line to arguments, using a shell only if it needs one. */
export function shellCommand(text: string): readonly string[] {
  const split = splitShellWords(text);
  const isPlain = !/[$&|;<>*?`(){}~\n]/.test(text) && !/^\s*\w+=/.test(text);
  return isPlain && split.kind === 'words' && split.words.length > 0
    ? split.words
    : ['sh', '-c', /[&|;\n(){}]|^\s*\w+=/.test(text) ? text : `exec ${text}`];
}

function variablesIn(text: string): Readonly<Record<string, string>> {
  const split = splitShellWords(text);
  const words = split.kind === 'words' ? split.words : [];
  if (words[0]?.includes('=') !== true)
    return words[0] === undefined ? {} : { [words[0]]: words.slice(1).join(' ') };
  return Object.fromEntries(
    words.map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]),
  );
}
