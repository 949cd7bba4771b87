// A process's certificate, keys and trusted CAs: one file in its data directory, replaced atomically. A process without the file
// uses plain text.
//
// K1. The file is readable by its owner alone. It is no part of the state, so backups do not have it.
// K2. A change applies to new connections. Open ones continue.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { SecurityRow } from '../../model/security/security.ts';
import { writeDurably } from '../fs/durable-file.ts';
import type { BoxKeys } from './sealing.ts';

export interface Credentials {
  /** The chain as PEM, in TLS order: the leaf, then the CA certificates that lead to one that others trust. */
  readonly certificates: readonly string[];
  /** PEM. */
  readonly privateKey: string;
  /** The trusted CAs as PEM, the current one last. */
  readonly authorities: readonly string[];
  /** The cluster seals data for this machine to the public key: the cluster secret for peers, service secrets for agents. */
  readonly box: BoxKeys;
  /** On a peer: the cluster still accepts plain text, unless the state says otherwise. */
  readonly isConverting?: true;
}

export const fileNameOfCredentials = 'credentials.json';

/** The certificates that machines trust and present, as PEM. */
export interface ClusterTrust {
  readonly authorities: readonly string[];
  /** CA certificates that lead from earlier CAs to the current one (trust.ts, T2). */
  readonly crosses: readonly string[];
}

export function trustOf({ authorities, formerAuthorities = [], crosses }: SecurityRow): ClusterTrust {
  const trusted = authorities.map(({ certificate }) => certificate);
  return { authorities: trusted, crosses: chainOf([...formerAuthorities, ...trusted], crosses) };
}

/**
 * Newest CA first. The cross-signed certificate of each CA precedes its
 * self-signed one, because OpenSSL follows the first match.
 */
function chainOf(roots: readonly string[], crosses: readonly string[]): readonly string[] {
  if (crosses.length === 0) return [];
  const steps = Array.from({ length: crosses.length + 1 }, (_, age) => [
    crosses.at(-1 - age),
    roots.at(-1 - age),
  ]);
  return steps.flat().filter((pem) => pem !== undefined);
}

/** The credentials of a machine that has just received its certificate. */
export const newCredentials = (
  { privateKey, box }: Pick<Credentials, 'privateKey' | 'box'>,
  certificate: string,
  { authorities, crosses }: ClusterTrust,
): Credentials => ({ certificates: [certificate, ...crosses], privateKey, authorities, box });

/** With what the cluster trusts now, and with another certificate if there is one. The same object when nothing changes. */
export function withTrust(
  credentials: Credentials,
  { authorities, crosses }: ClusterTrust,
  certificate: string = credentials.certificates[0] ?? '',
): Credentials {
  const certificates = [certificate, ...crosses];
  const isSame = certificates.join() === credentials.certificates.join();
  if (isSame && authorities.join() === credentials.authorities.join()) return credentials;
  return { ...credentials, certificates, authorities };
}

export class CredentialFile {
  readonly #path: string;
  readonly #listeners = new Set<() => void>();
  #current: Credentials | undefined;

  /** `directory`: the data directory of a peer or an agent; it exists. Throws CONFIG_INVALID for a damaged file. */
  constructor(directory: string) {
    this.#path = join(directory, fileNameOfCredentials);
    this.#current = read(this.#path);
  }

  /** Undefined in an insecure cluster, or before this process has joined. */
  get current(): Credentials | undefined {
    return this.#current;
  }

  /** Durable when it returns. */
  replace(credentials: Credentials): void {
    writeDurably(this.#path, `${JSON.stringify(credentials, undefined, 2)}\n`); // K1
    this.#current = credentials;
    for (const listener of this.#listeners) listener(); // K2
  }

  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

function read(path: string): Credentials | undefined {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw new OrionError('CONFIG_INVALID', `cannot read ${path}: ${messageOf(error)}`, { cause: error });
  }
  const credentials = parsed(text);
  if (credentials !== undefined) return credentials;
  const hint = 'restore it from a copy, or rejoin the cluster with `orion cluster join`';
  throw new OrionError('CONFIG_INVALID', `${path} is damaged: ${hint}`);
}

function parsed(text: string): Credentials | undefined {
  try {
    const value = JSON.parse(text) as Partial<Credentials> | null;
    const { certificates, privateKey, authorities, box } = value ?? {};
    const isWhole =
      isTexts(certificates) &&
      isTexts(authorities) &&
      typeof privateKey === 'string' &&
      typeof box?.privateKey === 'string' &&
      typeof box.publicKey === 'string';
    if (!isWhole) return undefined;
    for (const pem of [...certificates, ...authorities]) void new X509Certificate(pem);
    createPrivateKey(privateKey);
    return value as Credentials;
  } catch {
    return undefined;
  }
}

const isTexts = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.length > 0 && value.every((one) => typeof one === 'string');
