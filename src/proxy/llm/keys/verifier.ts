// Verifies access tokens (src/server/security/tokens.ts) with the cluster's public keys, so that it works without a peer.
// The algorithm is fixed, and a payload is parsed only after its signature is verified. A JWT library would make each request
// asynchronous.

import { verify } from 'node:crypto';
import { hash128 } from '../../../lib/hash.ts';
import type { NetworkRowOf } from '../../../model/network/network-rows.ts';
import { keyLimits } from './limits.ts';

type KeysRow = NetworkRowOf['keys'];
export type Key = KeysRow['tokens'][string];

interface Signed {
  readonly uid: string;
  readonly publicKey: string;
}

export class KeyVerifier {
  /** By a digest of the token. */
  readonly #verified = new Map<string, Signed>();

  /** Undefined if the cluster did not issue `token`, or it was revoked or has expired. */
  verify(token: string, { publicKeys, tokens }: KeysRow, nowMs: number): Key | undefined {
    const digest = hash128(token);
    const signed = this.#verified.get(digest) ?? verifySignature(token, publicKeys);
    if (signed === undefined || !publicKeys.includes(signed.publicKey)) return undefined;
    if (this.#verified.size >= keyLimits.verifiedMax) this.#verified.clear();
    this.#verified.set(digest, signed);
    const key = tokens[signed.uid];
    return key?.expiresAt !== undefined && Date.parse(key.expiresAt) <= nowMs ? undefined : key;
  }
}

function verifySignature(token: string, publicKeys: readonly string[]): Signed | undefined {
  const [, header, payload, signature] = /^([\w-]+)\.([\w-]+)\.([\w-]{86})$/.exec(token) ?? [];
  if (payload === undefined || signature === undefined) return undefined;
  const data = Buffer.from(`${header}.${payload}`);
  const publicKey = publicKeys.findLast((pem) =>
    verify(null, data, pem, Buffer.from(signature, 'base64url')),
  );
  if (publicKey === undefined) return undefined;
  const { jti } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as { readonly jti: string };
  return { uid: jti, publicKey };
}
