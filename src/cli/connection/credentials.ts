// The user's token and trusted CA for each context. They are in a separate private file, because config.toml
// may be shared or kept in a dotfiles repository.
//
// ORION_TOKEN and ORION_CA take precedence, for scripts. A token names its cluster's CA, so it is sufficient
// alone.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { parseJson } from '../../lib/json.ts';
import { isRaw } from '../../model/documents/raw.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { replaceFile } from '../../platform/fs/durable-file.ts';
import { textOfFile } from '../../project/input-text.ts';
import { contextFileOf, type Environment } from './context-file.ts';

export interface UserCredentials {
  readonly token?: string;
  /** The cluster's CA certificate as PEM, or its SHA-256 in hex. */
  readonly ca?: string;
}

type ByContext = Readonly<Record<string, UserCredentials>>;

/** Throws CONFIG_INVALID or USAGE. */
export function credentialsFor(context: string | undefined, env: Environment): UserCredentials {
  const kept = context === undefined ? undefined : readAll(env)[context];
  const token = env['ORION_TOKEN'] || kept?.token; // empty counts as unset
  const ca = caOf(env['ORION_CA'] ?? '') ?? kept?.ca ?? caIn(token);
  return { ...(token !== undefined && { token }), ...(ca !== undefined && { ca }) };
}

/** Undefined removes them. Throws CONFIG_INVALID. */
export function keepCredentials(
  context: string,
  credentials: UserCredentials | undefined,
  env: Environment,
): void {
  const { [context]: before, ...others } = readAll(env);
  if (before === undefined && credentials === undefined) return;
  const file = fileOf(env);
  const all: ByContext = credentials === undefined ? others : { ...others, [context]: credentials };
  try {
    makeDirectories(dirname(file), 0o700);
    replaceFile(file, `${JSON.stringify(all, undefined, 2)}\n`, { temporary: `${file}.${process.pid}.new` });
  } catch (error) {
    throw new OrionError('CONFIG_INVALID', `cannot write ${file}: ${messageOf(error)}`, { cause: error });
  }
}

/** Replaces a token, and the CA stored with it, in every context that has it. Returns their names. Throws CONFIG_INVALID. */
export function replaceToken(
  { before, after }: { readonly before: string; readonly after: string },
  env: Environment,
): readonly string[] {
  const contexts = Object.entries(readAll(env)).flatMap(([name, { token }]) =>
    token === before ? [name] : [],
  );
  for (const context of contexts) keepCredentials(context, { token: after }, env);
  return contexts;
}

/** SHA-256 of the CA that `token` names. */
export const caIn = (token: string | undefined): string | undefined => claimIn(token, 'ca');

/** Reads a claim without verifying the token. */
export function claimIn(token: string | undefined, claim: 'ca' | 'sub'): string | undefined {
  const claims = parseJson(Buffer.from(token?.split('.')[1] ?? '', 'base64url').toString());
  return isRaw(claims) && typeof claims[claim] === 'string' ? claims[claim] : undefined;
}

const fileOf = (env: Environment): string => join(dirname(contextFileOf(env)), 'credentials.json');

function readAll(env: Environment): ByContext {
  const file = fileOf(env);
  if (!existsSync(file)) return {};
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as ByContext;
  } catch (error) {
    const hint = 'delete it, and log in again with `orion login URL`';
    throw new OrionError('CONFIG_INVALID', `cannot read ${file}: ${messageOf(error)}; ${hint}`, {
      cause: error,
    });
  }
}

/** ORION_CA: a file, the certificate itself, or its SHA-256. */
function caOf(given: string): string | undefined {
  if (given === '') return undefined;
  const fingerprint = given.replaceAll(':', '').toLowerCase();
  if (/^[0-9a-f]{64}$/.test(fingerprint)) return fingerprint;
  return given.includes('-----BEGIN') ? given : textOfFile(given);
}
