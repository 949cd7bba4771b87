// Reads the systemd units that are installed on this machine, whether orion or an administrator wrote them.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { System } from './system.ts';

export interface Directive {
  readonly section: string;
  readonly key: string;
  readonly value: string;
}

export interface UnitFile {
  readonly path: string;
  /** With continued lines joined. */
  readonly text: string;
}

export const unitPath = (name: string, { root }: System): string => join(`${root}/etc/systemd/system`, name);

/** The unit file, then its drop-ins in the order in which systemd applies them. Empty if the unit is not installed. */
export function filesOfUnit(name: string, system: System): readonly UnitFile[] {
  const path = unitPath(name, system);
  return existsSync(path) ? [read(path), ...dropInsOf(name, system)] : [];
}

/** They outlast `orion uninstall`. */
export function dropInsOf(name: string, system: System): readonly UnitFile[] {
  const directory = unitPath(`${name}.d`, system);
  const names = existsSync(directory) ? readdirSync(directory).toSorted() : [];
  return names.filter((one) => one.endsWith('.conf')).map((one) => read(join(directory, one)));
}

const read = (path: string): UnitFile => ({
  path,
  text: readFileSync(path, 'utf8').replaceAll(/(?<!\s)\s*\\\n\s*/g, ' '),
});

export function directivesIn(text: string): readonly Directive[] {
  let section = '';
  return text.split('\n').flatMap((line) => {
    section = /^\s*\[(\w+)\]/.exec(line)?.[1] ?? section;
    const [, key, value = ''] = /^\s*(\w+)\s*=(.*)$/.exec(line) ?? [];
    return key === undefined ? [] : [{ section, key, value: value.trim() }];
  });
}

/** The values of a directive. As in systemd, an empty value discards the earlier ones. */
export function valuesOf(files: readonly UnitFile[], wanted: string): readonly string[] {
  const directives = files.flatMap(({ text }) => directivesIn(text));
  const values = directives.filter(({ key }) => key === wanted).map(({ value }) => value);
  return values.slice(values.lastIndexOf('') + 1);
}

/** The items of a directive that takes a list, such as `After`. */
export const wordsOf = (files: readonly UnitFile[], key: string): readonly string[] =>
  valuesOf(files, key).flatMap((value) => value.split(/\s+/));

/** The value of `flag` in a command line. */
export const flagIn = (line: string, flag: string): string | undefined =>
  new RegExp(`(?:^|\\s)${flag}(?:=|\\s+)(\\S+)`).exec(line)?.[1];
