// Secrets of services on their way from the people who set them to the replicas that use them.
//
// E1. A secret is encrypted with a key of its own, where it is set. That key is sealed to the box of the cluster, and peers seal it anew to
//     the box of each node whose replicas need it. So peers handle the keys of secrets alone.
// E2. Name and version are bound to both: neither can take the place of another one.

import { randomBytes } from 'node:crypto';
import { sealedNameOf } from '../../model/security/own-secrets.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import type { DeliveredSecret } from '../../protocol/agent/agent.ts';
import type { SecretKey } from '../../protocol/api/secrets.ts';
import { type BoxKeys, seal, type Sealed, sealTo, unseal, unsealFrom } from './sealing.ts';

type Known = Pick<SealedSecret, 'name' | 'version'>;

/** E1. `to`: the box of the cluster. */
export function sealSecretFor(
  { generation, publicKey }: SecretKey,
  name: string,
  secret: Uint8Array,
): SealedSecret {
  const key = randomBytes(32);
  const known = { name, version: randomBytes(12).toString('base64url') };
  return {
    ...known,
    data: seal(key, secret, purposeOf(known)),
    key: sealTo(publicKey, key, keyPurposeOf(known)),
    generation,
  };
}

/** The key of a secret, for the owner of another box. Throws FORBIDDEN if `box` is not that to which it is sealed. */
export const passOnKey = (sealed: Known & Pick<SealedSecret, 'key'>, box: BoxKeys, to: string): Sealed =>
  sealTo(to, unsealFrom(box, sealed.key, keyPurposeOf(sealed)), keyPurposeOf(sealed));

/** For the process alone that hands it to a replica. Throws FORBIDDEN. */
export function openSecret(name: string, { version, data, key }: DeliveredSecret, box: BoxKeys): Buffer {
  const known = { name, version };
  return unseal(unsealFrom(box, key, keyPurposeOf(known)), data, purposeOf(known));
}

const purposeOf = ({ name, version }: Known): string => `secret ${sealedNameOf(name)} ${version}`;
const keyPurposeOf = (known: Known): string => `key of ${purposeOf(known)}`;
