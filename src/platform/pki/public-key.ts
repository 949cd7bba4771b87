// Public keys of machines: by the hash of its key the cluster knows a machine, whatever its certificate says.

import { createHash, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';

/** SHA-256 of the key (SPKI in DER), in hex. */
export const keyHashOf = (key: KeyObject): string =>
  createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest('hex');

/** Throws INVALID for text that is no key as machines have it (issuing.ts). */
export function parsePublicKey(pem: string): KeyObject {
  try {
    const key = createPublicKey(pem);
    if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return key;
  } catch {
    // Said below.
  }
  throw new OrionError('INVALID', 'The public key of a machine is a P-256 key in PEM.');
}

/** Base64url. `privateKey`: PEM. */
export const signatureOf = (text: string, privateKey: string): string =>
  sign('sha256', Buffer.from(text), privateKey).toString('base64url');

export const isSignatureOf = (text: string, signature: string, key: KeyObject): boolean =>
  verify('sha256', Buffer.from(text), key, Buffer.from(signature, 'base64url'));
