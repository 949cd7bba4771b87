// Reads `.env` and `env_file` as Compose does. Unlike project/env-file.ts, it accepts lines that other programs read
// differently, because these files were written for Compose. Errors never contain a value: it may be a password.

import { OrionError } from '../../../lib/errors.ts';
import type { ProjectDisk } from './budget.ts';
import { inheritedMax, interpolate, type Scope, type UnsetVariable } from './interpolation.ts';

interface Options extends Pick<Scope, 'valueOf' | 'whenUnset' | 'unsetOf'> {
  /** `format: raw`: quotes and dollar signs are ordinary characters. */
  readonly isRaw?: boolean;
  /** Receives, for each name in the file, the variables that its value lacks. */
  readonly unsetIn?: Map<string, readonly UnsetVariable[]>;
}

const blank = /(?:\s+|#[^\n]*)/y;
const head = /(?:export[^\S\n]+)?([^=:\n]*)([=:]?)/y;
const rawHead = /([^=\n]*)(=?)/y;
const restOfLine = /[^\n]*/y;
const quoted = /[^\S\n]*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|(["']))/sy;

/** Adds the variables of `file` to `variables`. Their values may refer to those of `valueOf`, then to earlier ones. */
export function readDotenv(
  disk: ProjectDisk,
  file: string,
  variables: Map<string, string>,
  options: Options,
): void {
  const { isRaw = false, whenUnset } = options;
  const text = disk.textOf(file);
  let at = 0;
  const take = (pattern: RegExp): readonly (string | undefined)[] => {
    pattern.lastIndex = at;
    const match = pattern.exec(text) ?? [];
    at += match[0]?.length ?? 0;
    return match;
  };
  const valueOf = (name: string): string | undefined => options.valueOf(name) ?? variables.get(name);
  const unsetOf = (name: string): readonly UnsetVariable[] | undefined =>
    options.valueOf(name) === undefined ? options.unsetIn?.get(name) : options.unsetOf?.(name);
  while (at < text.length) {
    if (take(blank).length > 0) continue;
    const start = at;
    const errorOf = (message: string): Error =>
      new OrionError('INVALID', `${file}:${text.slice(0, start).split('\n').length}: ${message}`);
    const [, key = '', separator] = take(isRaw ? rawHead : head);
    const name = key.trimEnd();
    if (!(isRaw ? /^\S+$/ : /^[\p{L}\p{N}_.[\]-]+$/u).test(name))
      throw errorOf('write NAME=value, with a name of letters, digits, _ . and -');
    let unset: UnsetVariable[] = [];
    const scope = {
      valueOf,
      whenUnset,
      unsetOf,
      errorOf,
      onUnset: (variable: UnsetVariable) => unset.push(variable),
    };
    if (separator === '') {
      const inherited = options.valueOf(name);
      if (inherited === undefined) unset.push({ name, standIn: '', isEmpty: true });
      else {
        variables.set(name, inherited);
        unset = unsetOf(name)?.slice(0, inheritedMax) ?? [];
      }
    } else if (isRaw) variables.set(name, (take(restOfLine)[0] ?? '').replace(/\r$/, ''));
    else {
      const [, double, single, unclosed] = take(quoted);
      if (unclosed !== undefined) throw errorOf(`the quote ${unclosed} of ${name} is never closed`);
      if (single !== undefined) variables.set(name, single.replaceAll(/\\(')|(\\.)/gs, '$1$2'));
      else if (double !== undefined) variables.set(name, interpolate(unescaped(double), scope));
      else {
        const [value = ''] = (take(restOfLine)[0] ?? '').trimStart().split(' #');
        variables.set(name, interpolate(value.trimEnd(), scope));
      }
    }
    options.unsetIn?.set(name, unset);
    disk.spend(file, { values: 1, chars: variables.get(name)?.length ?? 0 });
  }
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
};

/** `\0101` is an octal code. A backslash before any other character stays. */
const unescaped = (text: string): string =>
  text.replaceAll(/\\(?:([abfnrtv$"\\])|0([0-3][0-7]{2}))/g, (_, letter: string | undefined, octal: string) =>
    letter === undefined ? String.fromCodePoint(Number.parseInt(octal, 8)) : (escapes[letter] ?? letter),
  );
