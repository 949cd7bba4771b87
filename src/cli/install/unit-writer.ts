// Replaces installed units, and keeps what an administrator added to them.
//
// U1. Drop-ins are written before the unit file. If the command is interrupted between the two, the agent fails to start; in the other
//     order, an `ExecStart` in a drop-in would start it as root without `--run-as`.

import { chmodSync } from 'node:fs';
import { dirname } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { writeDurably } from '../../platform/fs/durable-file.ts';
import { serviceUser } from './accounts.ts';
import type { System } from './system.ts';
import {
  type Directive,
  directivesIn,
  dropInsOf,
  flagIn,
  filesOfUnit,
  type UnitFile,
  unitPath,
  valuesOf,
} from './unit-files.ts';
import { unitHeader } from './units.ts';

/** Directives that would undo the split of users, or keep the agent from restarting (orion-replicas.service). */
const obsolete = new Set(['User', 'Group', 'SupplementaryGroups', 'Delegate', 'DelegateSubgroup']);
/** Directives whose old value says nothing that the new unit needs. */
const replaced = new Set([
  'Description',
  'Type',
  'ExecStart',
  'ExecStop',
  'StateDirectory',
  'StateDirectoryMode',
  'AmbientCapabilities',
]);

/** Throws CONFLICT if converting the agent's unit would change the user of services, or make root run an administrator's command. */
export function assertConvertible(name: string, system: System): void {
  const files = filesOfUnit(name, system);
  if (files.length === 0) return;
  const user = valuesOf(files, 'User').at(-1) ?? 'root';
  if (user !== serviceUser && flagIn(valuesOf(files, 'ExecStart').join(' '), '--run-as') === undefined) {
    const hint = `restart the units to keep that, or add \`--run-as ${serviceUser}\` to ExecStart once that user can access their files`;
    throw new OrionError('CONFLICT', `services run as ${user} on this machine: ${hint}`);
  }
  if (user === 'root') return;
  for (const key of [
    'ExecCondition',
    'ExecStartPre',
    'ExecStartPost',
    'ExecReload',
    'ExecStop',
    'ExecStopPost',
  ]) {
    // With one of these prefixes, root runs it already.
    const command = valuesOf(files, key).find((value) => !/^[-@:]*[+!]/.test(value));
    if (command === undefined) continue;
    const hint = 'prefix the command with + if root may run it, or remove it';
    throw new OrionError('CONFLICT', `${name} will run as root, and so would its ${key}=${command}: ${hint}`);
  }
}

export function writeUnit(name: string, text: string, system: System): void {
  const path = unitPath(name, system);
  const [old] = filesOfUnit(name, system);
  const wanted = directivesIn(text);
  for (const dropIn of dropInsOf(name, system)) updateDropIn(dropIn, wanted); // U1
  if (old !== undefined && !old.text.startsWith(unitHeader)) {
    const added = directivesIn(old.text).filter((directive) => isAddition(directive, wanted));
    const lines = added.map(({ section, key, value }) => `[${section}]\n${key}=${value}\n`);
    const header = `# Settings that ${name} had before \`orion upgrade\` replaced it.\n`;
    if (added.length > 0) writeConfig(`${path}.d/00-kept.conf`, header + lines.join(''));
  }
  writeConfig(path, text);
}

function isAddition({ key, value }: Directive, wanted: readonly Directive[]): boolean {
  if (obsolete.has(key) || replaced.has(key)) return false;
  const words = new Set(wanted.filter((one) => one.key === key).flatMap((one) => one.value.split(/\s+/)));
  return !value.split(/\s+/).every((word) => words.has(word));
}

function updateDropIn({ path, text }: UnitFile, wanted: readonly Directive[]): void {
  const start = wanted.find((one) => one.key === 'ExecStart');
  const lines = text.split('\n').map((line) => {
    const { key = '', value = '' } = directivesIn(line)[0] ?? {};
    if (obsolete.has(key) || (key === 'ExecStart' && start === undefined))
      return `# Disabled by \`orion upgrade\`: ${line}`;
    return key === 'ExecStart' && value !== '' ? `ExecStart=${start?.value}` : line;
  });
  if (lines.join('\n') !== text) writeConfig(path, lines.join('\n'));
}

/** Replaces a file atomically with one that every user can read. */
export function writeConfig(path: string, text: string): void {
  makeDirectories(dirname(path), 0o755);
  writeDurably(path, text);
  chmodSync(path, 0o644);
}
