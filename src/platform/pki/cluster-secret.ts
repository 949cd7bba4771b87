// Seals and opens the cluster's key material (src/model/security/security.ts): the cluster secret, for each peer and the recovery
// key, and the CA's private key, for any holder of the secret.

import { randomBytes } from 'node:crypto';
import type { SecurityRow } from '../../model/security/security.ts';
import type { Signer } from './certify.ts';
import { type ClusterKeys, clusterKeysOf } from './cluster-keys.ts';
import type { Authority } from './issuing.ts';
import { type BoxKeys, type Sealed, seal, sealTo, unseal, unsealFrom } from './sealing.ts';

/** A secret that this process has opened. */
export interface OpenSecret {
  readonly generation: number;
  readonly secret: Buffer;
  readonly keys: ClusterKeys;
}

export function newSecret(generation: number): OpenSecret {
  const secret = randomBytes(32);
  return { generation, secret, keys: clusterKeysOf(secret) };
}

/** `box` is the recipient's public key. */
export const sealSecret = ({ generation, secret }: OpenSecret, domain: string, box: string): Sealed =>
  sealTo(box, secret, purposeOf(domain, generation));

/** Seals every generation for one recipient. */
export const sealSecrets = (
  secrets: readonly OpenSecret[],
  domain: string,
  box: string,
): Readonly<Record<number, Sealed>> =>
  Object.fromEntries(secrets.map((one) => [one.generation, sealSecret(one, domain, box)]));

/** Those that are sealed for `recipient`, in their order. Throws FORBIDDEN when `box` is not that of the recipient. */
export function openSecrets(
  { domain, secrets }: Pick<SecurityRow, 'domain' | 'secrets'>,
  recipient: string,
  box: BoxKeys,
): readonly OpenSecret[] {
  return secrets.flatMap(({ generation, sealed }) => {
    const text = sealed[recipient];
    if (text === undefined) return [];
    const secret = unsealFrom(box, text, purposeOf(domain, generation));
    return [{ generation, secret, keys: clusterKeysOf(secret) }];
  });
}

export const sealCaKey = ({ keys }: OpenSecret, { privateKey }: Authority, domain: string): Sealed =>
  seal(keys.sealing, Buffer.from(privateKey), caPurpose(domain));

/** The current CA with its private key. Throws FORBIDDEN unless the secret is the current one. */
export function openSigner({ keys }: OpenSecret, cluster: SecurityRow): Signer | undefined {
  const { authorities, authorityKey, domain } = cluster;
  const authority = authorities.at(-1);
  if (authority === undefined) return undefined;
  const privateKey = unseal(keys.sealing, authorityKey, caPurpose(domain)).toString();
  return { ...authority, privateKey, domain };
}

const purposeOf = (domain: string, generation: number): string => `secret ${generation} of ${domain}`;
const caPurpose = (domain: string): string => `authority of ${domain}`;
