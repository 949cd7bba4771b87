// A command of a Procfile or an ecosystem file: plain words, or a line for a shell.

import { splitShellWords } from '../model/manifest/shell-words.ts';

export type CommandLine =
  | { readonly kind: 'words'; readonly words: readonly string[] }
  | { readonly kind: 'shell'; readonly line: string };

/** Uses a shell only if the line needs one. */
export function parseLine(line: string): CommandLine {
  const split = splitShellWords(line);
  const isPlain = !/[$&|;<>*?`(){}~#\n]|^\s*(?:\w+=|(?:exec|source|cd|\.) )/.test(line);
  return isPlain && split.kind === 'words' ? split : { kind: 'shell', line };
}

const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;

export const lineOf = (command: CommandLine): string =>
  command.kind === 'shell' ? command.line : command.words.map(quoted).join(' ');

/** The simple commands of a line, roughly: the words of each, without leading assignments. */
export function simpleCommandsIn(line: string): readonly (readonly string[])[] {
  const bare = line.replaceAll(/'[^']*'|"[^"]*"/g, 'TEXT').replaceAll(/\s#.*|\d?>&?\s*\S+/g, '');
  return bare
    .split(/[;&|()\n]+/)
    .map((part) =>
      part
        .trim()
        .replace(/^(?:\w+=\S*(?:\s+|$)|(?:exec|env|cross-env)\s+)*/, '')
        .split(/\s+/),
    )
    .filter(([program]) => program !== '');
}

/** The `command` of a manifest. `bins`: directories, relative to the working directory, that come first in PATH. */
export function argumentsOf(command: CommandLine, bins: readonly string[]): readonly string[] {
  if (command.kind === 'words' && bins.length === 0) return command.words;
  const line = lineOf(command);
  const first = bins.map((bin) => `$PWD/${bin.replaceAll(/["$`\\]/g, String.raw`\$&`)}:`).join('');
  const path = first === '' ? '' : `export PATH="${first}$PATH"; `;
  // With `exec`, signals reach the program.
  const isSimple = command.kind === 'words' || !/[&|;\n()]|^\s*(?:\w+=|(?:exec|source|cd|\.) )/.test(line);
  // PM2 and Heroku use bash, which a node may lack.
  const shell = /\[\[|<<<|&>|<\(|\$'|\$\{\w+[/^,]|(?:^|[;&|]\s*)source /.test(line) ? 'bash' : 'sh';
  return [shell, '-c', `${path}${isSimple ? 'exec ' : ''}${line}`];
}

/** `step` as it runs in the subdirectory `path`. */
export const inDirectory = (path: string, step: string): string =>
  path === '' ? step : `(cd ${quoted(path)} && ${step})`;
