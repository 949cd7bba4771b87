// What the records of a cluster hold sealed (src/model/security/security.ts): its secret, for each peer and for the recovery key, and the private
// key of its authority, for everybody with the secret.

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

/** `box`: public key of the only one that can open it. */
export const sealSecret = ({ generation, secret }: OpenSecret, domain: string, box: string): Sealed =>
  sealTo(box, secret, purposeOf(domain, generation));

/** Each of them, by generation, for the owner of one box. */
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

/** The current authority, with its private key. Throws FORBIDDEN for another secret than the current one. */
export function openSigner({ keys }: OpenSecret, cluster: SecurityRow): Signer | undefined {
  const { authorities, authorityKey, domain } = cluster;
  const authority = authorities.at(-1);
  if (authority === undefined) return undefined;
  const privateKey = unseal(keys.sealing, authorityKey, caPurpose(domain)).toString();
  return { ...authority, privateKey, domain };
}

const purposeOf = (domain: string, generation: number): string => `secret ${generation} of ${domain}`;
const caPurpose = (domain: string): string => `authority of ${domain}`;
