// Writes a recovery sheet, and reads one back.

import { readFileSync, statSync } from 'node:fs';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { MiB } from '../../lib/limits.ts';
import { tryDecodeText } from '../../lib/text-encoding.ts';
import { parseCredentials } from '../../model/volumes/target-credentials.ts';
import { parseRecoveryKey } from '../pki/recovery-key.ts';
import { stateRepository } from '../pki/sealed-backup.ts';
import { checkedLine, type Field, fieldLine, lineError, readFields } from './fields.ts';

export interface SheetTarget {
  readonly name: string;
  readonly repository: string;
  /** Only for restic by hand: the restored state has it, too. */
  readonly password: string;
  readonly credentials: Readonly<Record<string, string>>;
}

export interface Sheet {
  /** Undefined: it is left blank. */
  readonly recoveryKey: string | undefined;
  /** The start of the cluster's id. */
  readonly clusterId: string;
  /** See {@link keyIdOf}. */
  readonly keyId: string;
  /** URLs of their APIs. */
  readonly peers: readonly string[];
  readonly targets: readonly SheetTarget[];
}

export interface Preface {
  readonly cluster: string;
  readonly version: string;
  readonly day: string;
  /** What a recovery would not bring back. */
  readonly gaps: readonly string[];
}

const title = 'ORION RECOVERY SHEET';
const sheetBytesMax = MiB;
export const clusterIdChars = 8;

export const keyIdOf = (repositoryOfState: string): string => repositoryOfState.replace(/^.*-/, '');

/** Throws USAGE for a mistyped key, and FORBIDDEN for that of another cluster. */
export function assertKeyOf({ keyId }: Pick<Sheet, 'keyId'>, recoveryKey: string): void {
  if (keyIdOf(stateRepository(parseRecoveryKey(recoveryKey).publicKey).name) !== keyId)
    throw new OrionError('FORBIDDEN', 'This recovery key belongs to another cluster than the sheet.');
}

export function writeSheet(sheet: Sheet, { cluster, version, day, gaps }: Preface): string {
  const targets = sheet.targets.map(({ name, repository, password, credentials }) =>
    [
      checkedLine('Target', name),
      checkedLine('Repository', repository),
      checkedLine('Password', password),
      ...Object.entries(credentials).map((pair) => checkedLine('Credential', pair.join('='))),
    ].join('\n'),
  );
  const steps = [
    'Make sure that the old machines are off. Take one machine with Linux, of any name and in any network.',
    ...sheet.targets.flatMap((target) => accessTo(target) ?? []),
    `Get the release file of orion ${version} or later, such as orion-${version}-linux-x64.run.`,
    'Save this sheet there as sheet.txt. From paper, type only the lines under DATA, with their checks in brackets. Spaces and line breaks do not count. To change a value, leave out its check.',
    'Run this with the release file in place of "orion", and repeat it after an interruption.\n\n     sudo orion cluster init --restore sheet.txt',
  ];
  const paragraphs = [
    `${title}\nof the cluster ${cluster}, printed on ${day} by orion ${version}`,
    wrapped('This sheet opens all backups. Keep it on paper, away from the machines, and delete the file.'),
    ...(gaps.length === 0 ? [] : ['WARNINGS', ...gaps.map((gap) => wrapped(gap, '!  '))]),
    'AFTER THE LOSS OF ALL MACHINES',
    ...steps.map((step, at) => wrapped(step, `${at + 1}. `)),
    'DATA',
    wrapped(
      'orion does not store the recovery key. It showed the key once, when the cluster was created or secured. If it is blank here, write it in now. In values, %20 stands for a space, as in URLs.',
    ),
    fieldLine('Recovery key', sheet.recoveryKey ?? '_'.repeat(63)),
    [
      checkedLine('Cluster', `${sheet.clusterId}-${sheet.keyId}`),
      ...sheet.peers.map((url) => checkedLine('Peer', url)),
    ].join('\n'),
    ...targets,
  ];
  return `${paragraphs.join('\n\n')}\n`;
}

/** What a target needs from the machine, and orion therefore does not have. */
function accessTo({ name, repository }: SheetTarget): string | undefined {
  const blank = '_'.repeat(4).concat(' ').repeat(8).trim();
  if (repository.startsWith('/')) return `Mount the storage of ${name} at its path below. It is on ${blank}`;
  if (repository.startsWith('sftp:'))
    return `Let root log in to the server of ${name} with an SSH key, and accept its host key. orion has neither. They are kept at ${blank}`;
  if (repository.startsWith('rclone:'))
    return `Install rclone, and give root the configuration for ${name}, which orion does not have. It is kept at ${blank}`;
  if (!/^(s3|rest):(?!http:)/.test(repository)) return undefined;
  return `If the server of ${name} has a private CA, make the machine trust it. orion does not have its certificate. It is kept at ${blank}`;
}

const wrapped = (text: string, first = ''): string =>
  first + text.replaceAll(/(?=.{75})(.{1,74}) /g, `$1\n${' '.repeat(first.length)}`);

/** Undefined if `file` is something else, such as a backup. Throws USAGE. */
export function readSheet(file: string): Sheet | undefined {
  let bytes: Buffer;
  try {
    const found = statSync(file);
    if (!found.isFile() || found.size > sheetBytesMax) return undefined;
    bytes = readFileSync(file);
  } catch (error) {
    throw new OrionError('USAGE', `${file} cannot be read: ${messageOf(error)}`);
  }
  if (bytes.indexOf('ORIONBAK') === 0) return undefined;
  const text = tryDecodeText(bytes);
  if (text === undefined)
    throw new OrionError(
      'USAGE',
      `${file} is neither a backup nor text in UTF-8: if it is a recovery sheet, save it as UTF-8`,
    );
  return /recovery sheet|^[^\S\r\n]*(repository|target)\s*:/im.test(text)
    ? parseSheet(text, file)
    : undefined;
}

/** Throws USAGE. */
export function parseSheet(text: string, file: string): Sheet {
  const fields = readFields(text, file);
  const labelled = (label: Field['label']): readonly Field[] => fields.filter((one) => one.label === label);
  const [cluster] = labelled('Cluster');
  if (cluster === undefined) throw new OrionError('USAGE', `${file} lacks the line "Cluster: …"`);
  const [, clusterId, keyId] = /^(\w+)-(\w+)$/.exec(cluster.value.toLowerCase()) ?? [];
  if (clusterId === undefined || keyId === undefined)
    throw lineError(file, cluster.line, 'Cluster must have two parts, with a hyphen between them');
  const peers = labelled('Peer').map(({ value, line }) => {
    if (URL.canParse(value)) return value;
    throw lineError(file, line, 'Peer must be a URL');
  });
  const key = labelled('Recovery key').find(({ value }) => value !== '');
  const recoveryKey = key?.value.replaceAll('_', '');
  try {
    if (recoveryKey !== undefined) assertKeyOf({ keyId }, recoveryKey);
  } catch (error) {
    throw lineError(file, key?.line ?? 0, messageOf(error));
  }
  return { recoveryKey, clusterId, keyId, peers, targets: targetsIn(fields, file) };
}

function targetsIn(fields: readonly Field[], file: string): readonly SheetTarget[] {
  const blocks: [Field, ...Field[]][] = [];
  for (const field of fields) {
    if (field.label === 'Target') blocks.push([field]);
    else if (!['Repository', 'Password', 'Credential'].includes(field.label)) continue;
    else if (blocks.at(-1)?.push(field) === undefined)
      throw lineError(file, field.line, 'the line "Target: NAME" must come before it');
  }
  if (blocks.length === 0)
    throw new OrionError('USAGE', `${file} names no backup target, so there is nothing to restore from`);
  return blocks.map(([{ value: name, line }, ...rest]) => {
    const [repository, second] = rest.filter(({ label }) => label === 'Repository');
    if (repository === undefined || repository.value === '')
      throw lineError(file, line, 'the line "Repository: …" must follow it');
    if (second !== undefined)
      throw lineError(file, second.line, 'the line "Target: NAME" must come before it');
    const variables = rest
      .filter(({ label }) => label === 'Credential')
      .flatMap((field) => Object.entries(credentialIn(field, file)));
    const password = rest.find(({ label }) => label === 'Password')?.value ?? '';
    return { name, repository: repository.value, password, credentials: Object.fromEntries(variables) };
  });
}

function credentialIn({ value, line }: Field, file: string): Readonly<Record<string, string>> {
  try {
    return parseCredentials(file, value.replace(/=(.*)/, '="$1"'));
  } catch {
    throw lineError(file, line, 'Credential must be NAME=VALUE, with a name such as AWS_ACCESS_KEY_ID');
  }
}
