// Reads the credentials and the password of a new backup target from files, variables or the terminal, never from arguments.

import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { credentialNames, parseCredentials } from '../../model/volumes/target-credentials.ts';
import { isLoginOptional, loginFieldsOf } from '../../model/volumes/target-logins.ts';
import { textOfFile } from '../../project/input-text.ts';
import type { Context } from '../context.ts';
import { isTerminal } from '../is-terminal.ts';

/** Lines NAME=VALUE. Undefined if the repository needs none. Throws USAGE. */
export async function readCredentials(
  context: Context,
  repository: string,
  file: string | undefined,
): Promise<string | undefined> {
  const login = loginFieldsOf(repository);
  const values = file === undefined ? inEnvironment(context, login) : inFile(file);
  // Azure also takes a signature in place of the key.
  const missing = 'AZURE_ACCOUNT_SAS' in values ? [] : login.filter(([name]) => !(name in values));
  const isOptional = isLoginOptional(repository);
  if (file === undefined && isTerminal(context.stdin)) {
    for (const [name, label] of missing) {
      const question = `${label}${isOptional ? ' (empty: none)' : ''}: `;
      const value = await ask(context, question, name === login.at(-1)?.[0]);
      if (value === '' && isOptional) break;
      if (value === '') throw new OrionError('USAGE', `${name} is empty: nothing was changed`);
      values[name] = value;
    }
  } else if (missing.length > 0 && !isOptional) {
    const names = missing.map(([name]) => name).join(' and ');
    const hint =
      'run this in a terminal, set them as variables, or pass a file of NAME=VALUE with --credentials';
    throw new OrionError('USAGE', `this repository needs ${names}: ${hint}`);
  }
  const lines = Object.entries(values).map(([name, value]) => `${name}="${value}"\n`);
  return lines.length === 0 ? undefined : lines.join('');
}

/** Only the variables of this kind of repository, which share their first word. */
function inEnvironment({ env }: Context, login: ReturnType<typeof loginFieldsOf>): Record<string, string> {
  const prefix = login[0]?.[0].split('_')[0];
  const names = credentialNames.filter((name) => name.split('_')[0] === prefix);
  return Object.fromEntries(names.flatMap((name) => (env[name] ? [[name, env[name].trim()]] : [])));
}

function inFile(file: string): Record<string, string> {
  const text = textOfFile(file);
  try {
    return parseCredentials(file, text);
  } catch (error) {
    throw new OrionError('USAGE', messageOf(error).replace('of the secret', 'of'));
  }
}

/** The password of backups that exist, if the user gives one. Throws USAGE. */
export function readPassword({ env }: Context, option: string | undefined): string | undefined {
  const file = option ?? (env['RESTIC_PASSWORD_FILE'] || undefined);
  if (file === undefined) return env['RESTIC_PASSWORD'] || undefined;
  const password = textOfFile(file).trim(); // As restic reads it.
  if (password === '') throw new OrionError('USAGE', `${file} is empty: write the password to it`);
  return password;
}

async function ask({ stdin, stderr }: Context, question: string, isHidden: boolean): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: stdin, output: isHidden ? nowhere : stderr, terminal: true });
  if (isHidden) stderr.write(question);
  try {
    return (await terminal.question(question)).trim();
  } catch (error) {
    if (!(error instanceof Error && error.name === 'AbortError')) throw error;
    throw new OrionError('USAGE', 'cancelled: nothing was changed');
  } finally {
    terminal.close();
    if (isHidden) stderr.write('\n');
  }
}
