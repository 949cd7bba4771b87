// Keys derived from the cluster secret: 32 random bytes that the state holds sealed for each peer.

import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { type BoxKeys, derivedKey } from './sealing.ts';

export interface ClusterKeys {
  /** For {@link seal}: protects data that only peers may read, such as the CA's private key. */
  readonly sealing: Buffer;
  /** Seals the credentials of dashboard sessions. */
  readonly session: Buffer;
  /** Users seal their secrets to its public key. */
  readonly box: BoxKeys;
  /** Ed25519: signs and verifies access tokens. */
  readonly token: { readonly privateKey: KeyObject; readonly publicKey: KeyObject };
}

export function clusterKeysOf(secret: Uint8Array): ClusterKeys {
  const token = privateKeyOf('ed25519', derivedKey(secret, 'token'));
  return {
    sealing: derivedKey(secret, 'sealing'),
    session: derivedKey(secret, 'session'),
    box: boxKeysOf(derivedKey(secret, 'box')),
    token: { privateKey: token, publicKey: createPublicKey(token) },
  };
}

/** `privateKey`: any 32 bytes. */
export function boxKeysOf(privateKey: Buffer): BoxKeys {
  const { d = '', x = '' } = privateKeyOf('x25519', privateKey).export({ format: 'jwk' });
  return { privateKey: d, publicKey: x };
}

/** PKCS #8 (RFC 8410 §7) before the 32 bytes of a key. Any 32 bytes are one. */
const prefixes = {
  x25519: '302e020100300506032b656e04220420',
  ed25519: '302e020100300506032b657004220420',
} as const;

const privateKeyOf = (type: keyof typeof prefixes, bytes: Buffer): KeyObject =>
  createPrivateKey({
    key: Buffer.concat([Buffer.from(prefixes[type], 'hex'), bytes]),
    format: 'der',
    type: 'pkcs8',
  });
