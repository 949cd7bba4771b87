// Opens the secrets of one replica. Only for the short-lived processes that pass them on (opening.ts).

import { readFileSync } from 'node:fs';
import { limits } from '../../src/lib/limits.ts';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import type { OpeningRequest } from './opening.ts';

export const readRequest = (path: string): OpeningRequest =>
  JSON.parse(readFileSync(path, 'utf8')) as OpeningRequest;

/** By name, each secret that the replica uses. Throws when one is missing, or cannot be opened. */
export function openAll({
  credentials,
  used,
  secrets,
}: Pick<OpeningRequest, 'credentials' | 'used' | 'secrets'>): (name: string) => Buffer {
  const { box } = JSON.parse(readFileSync(credentials, 'utf8')) as Credentials;
  const opened = new Map(
    Object.keys(used.versions).map((name) => {
      const sealed = secrets[name];
      if (sealed === undefined) {
        throw new Error(`the cluster has not sent the secret "${name}" to this node: is the cluster locked?`);
      }
      return [name, openSecret(name, sealed, box)];
    }),
  );
  return (name) => opened.get(name) ?? Buffer.of();
}

/** Variables with secrets, as names and values. Throws for a value that no variable can hold. */
export function openVariables(
  { used }: OpeningRequest,
  secretOf: (name: string) => Buffer,
): readonly (readonly [name: string, value: Buffer])[] {
  return Object.entries(used.env).map(([name, parts]) => {
    const value = Buffer.concat(
      parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : lineOf(secretOf(part.secret)))),
    );
    if (value.includes(0))
      throw new Error(`a secret in the variable ${name} holds NUL, which no variable can`);
    if (name.length + 1 + value.length > limits.environmentBytesMax) {
      throw new Error(`the variable ${name} is above ${limits.environmentBytesMax} bytes with its secrets`);
    }
    return [name, value];
  });
}

/** A single-line secret loses its trailing newline in a variable, like a setting. */
export function lineOf(secret: Buffer): Buffer {
  const end = secret.length - 1;
  if (secret.indexOf('\n') !== end || end < 0) return secret;
  return secret.subarray(0, secret[end - 1] === 13 ? end - 1 : end);
}

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** The credentials for a registry in the secret `name`. Throws if it has another form. */
export function loginOf(name: string, secretOf: (name: string) => Buffer): Login {
  const [, username, password = ''] = /^([^:]+):(.+)$/s.exec(lineOf(secretOf(name)).toString()) ?? [];
  if (username === undefined) throw new Error(`the secret ${name} has not the form USER:PASSWORD`);
  return { username, password };
}
