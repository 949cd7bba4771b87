// Machines' public keys. The cluster identifies a machine by its key's hash, regardless of its certificate.

import { createHash, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';

/** SHA-256 of the key (SPKI in DER), in hex. */
export const keyHashOf = (key: KeyObject): string =>
  createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest('hex');

/** Throws INVALID unless `pem` is a P-256 public key (issuing.ts). */
export function parsePublicKey(pem: string): KeyObject {
  try {
    const key = createPublicKey(pem);
    if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return key;
  } catch {
    // Reported below.
  }
  throw new OrionError('INVALID', 'The public key of a machine must be a P-256 key in PEM.');
}

/** Base64url. `privateKey`: PEM. */
export const signatureOf = (text: string, privateKey: string): string =>
  sign('sha256', Buffer.from(text), privateKey).toString('base64url');

export const isSignatureOf = (text: string, signature: string, key: KeyObject): boolean =>
  verify('sha256', Buffer.from(text), key, Buffer.from(signature, 'base64url'));
