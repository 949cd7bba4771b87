// Generates key pairs. No other file may: test/tidy.test.ts checks that.
//
// A KeyObject from `generateKeyPair` shares a lock with the job that generated it, and Node takes that lock when it collects the job. A
// garbage collection during a call that holds the lock, such as a JWK export, deadlocks the thread. So keys leave the generation already
// encoded, and no such KeyObject ever exists. Imported keys have no job, and are safe.

import { generateKeyPairSync } from 'node:crypto';

/** Both PEM. */
export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}

/** ECDSA P-256, for certificates. */
export function newKeyPair(): KeyPair {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
}

/** X25519 keys for sealing, each 32 bytes in base64url. */
export interface BoxKeys {
  readonly publicKey: string;
  readonly privateKey: string;
}

const jwk = { format: 'jwk' } as const;

/** Node's type declarations lack the JWK encoding. */
type GenerateJwk = (
  type: 'x25519',
  encodings: { readonly publicKeyEncoding: typeof jwk; readonly privateKeyEncoding: typeof jwk },
) => { readonly privateKey: { readonly x: string; readonly d: string } };

export function newBoxKeys(): BoxKeys {
  const generate = generateKeyPairSync as unknown as GenerateJwk;
  const { x, d } = generate('x25519', { publicKeyEncoding: jwk, privateKeyEncoding: jwk }).privateKey;
  return { publicKey: x, privateKey: d };
}
