// Sealed data: encrypted with AES-256-GCM and bound to a purpose, so that it cannot be reused elsewhere. `sealTo` needs only the
// recipient's public key (X25519, with an ephemeral key each time); `seal` needs a shared key.

import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';
import { type BoxKeys, newBoxKeys } from './key-pairs.ts';

export { type BoxKeys, newBoxKeys };

/** Text in base64url: parts with dots between. */
export type Sealed = string;

const keyBytes = 32;
const ivBytes = 12;
const tagBytes = 16;

/** The data can be opened only with the same `purpose`. */
export const seal = (key: Uint8Array, data: Uint8Array, purpose: string): Sealed =>
  sealBytes(key, data, purpose).toString('base64url');

/** As {@link seal}, without the encoding. */
export function sealBytes(key: Uint8Array, data: Uint8Array, purpose: string): Buffer {
  const iv = randomBytes(ivBytes);
  const cipher = createCipheriv('aes-256-gcm', key, iv);
  cipher.setAAD(Buffer.from(purpose));
  return Buffer.concat([iv, cipher.update(data), cipher.final(), cipher.getAuthTag()]);
}

/** Throws FORBIDDEN when it was sealed with another key, for another purpose, or was altered. */
export const unseal = (key: Uint8Array, sealed: Sealed, purpose: string): Buffer =>
  unsealBytes(key, Buffer.from(sealed, 'base64url'), purpose);

/** As {@link unseal}, for the result of {@link sealBytes}. */
export function unsealBytes(key: Uint8Array, bytes: Buffer, purpose: string): Buffer {
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, ivBytes), {
      authTagLength: tagBytes,
    });
    decipher.setAAD(Buffer.from(purpose));
    decipher.setAuthTag(bytes.subarray(-tagBytes));
    return Buffer.concat([decipher.update(bytes.subarray(ivBytes, -tagBytes)), decipher.final()]);
  } catch (error) {
    throw new OrionError('FORBIDDEN', `this key does not open what was sealed for ${purpose}`, {
      cause: error,
    });
  }
}

/** For the owner of the private key alone. `publicKey`: see {@link BoxKeys}. Throws INVALID for one that is none. */
export function sealTo(publicKey: string, data: Uint8Array, purpose: string): Sealed {
  const ephemeral = newBoxKeys();
  const x = ephemeral.publicKey;
  let key: Uint8Array;
  try {
    key = sharedKey(privateObject(ephemeral), publicObject(publicKey), x + publicKey);
  } catch (error) {
    throw new OrionError('INVALID', 'This is no X25519 public key.', { cause: error });
  }
  return `${x}.${seal(key, data, purpose)}`;
}

/** Throws FORBIDDEN as {@link unseal} does. */
export function unsealFrom(keys: BoxKeys, sealed: Sealed, purpose: string): Buffer {
  const [x = '', content = ''] = sealed.split('.');
  let key: Uint8Array;
  try {
    key = sharedKey(privateObject(keys), publicObject(x), x + keys.publicKey);
  } catch (error) {
    throw new OrionError('FORBIDDEN', `this is not sealed for ${purpose}`, { cause: error });
  }
  return unseal(key, content, purpose);
}

/** A key for one purpose, from a secret with at least 128 random bits. */
export const derivedKey = (secret: Uint8Array, purpose: string): Buffer =>
  Buffer.from(hkdfSync('sha256', secret, '', purpose, keyBytes));

const sharedKey = (privateKey: KeyObject, publicKey: KeyObject, salt: string): Buffer =>
  Buffer.from(hkdfSync('sha256', diffieHellman({ privateKey, publicKey }), salt, 'orion box', keyBytes));

const publicObject = (x: string): KeyObject =>
  createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x }, format: 'jwk' });

const privateObject = ({ privateKey: d, publicKey: x }: BoxKeys): KeyObject =>
  createPrivateKey({ key: { kty: 'OKP', crv: 'X25519', d, x }, format: 'jwk' });
