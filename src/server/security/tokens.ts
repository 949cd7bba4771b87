// Access tokens: JWTs that every peer signs and verifies with the cluster keys.
// The signature proves that the cluster issued a token. Its object in the state decides its validity and
// role, so each peer rejects a revoked token as soon as it has applied the revocation.

import { jwtVerify, SignJWT } from 'jose';
import type { KeyObject } from 'node:crypto';
import { hash128 } from '../../lib/hash.ts';

export interface TokenKeys {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
  /** The generation of the cluster secret that they derive from. */
  readonly generation: number;
}

/** Identifies the object of a token. */
export interface TokenSubject {
  readonly name: string;
  readonly uid: string;
}

type Verified = TokenSubject & Pick<TokenKeys, 'generation'>;

const algorithm = 'EdDSA';
/** Size of the cache of verified tokens: a signature check costs more than the rest of a small request. */
const knownMax = 1_024;

export class AccessTokens {
  readonly #keys: () => readonly TokenKeys[];
  /** By a digest of the token. */
  #known = new Map<string, Verified>();

  /** `keys`: the currently valid keys; the last one signs. */
  constructor(keys: () => readonly TokenKeys[]) {
    this.#keys = keys;
  }

  /**
   * Deterministic. `authority`: SHA-256 of the cluster's CA, in hex, by which a client that has only the
   * token recognises the cluster.
   */
  async sign(
    subject: TokenSubject & { readonly role: string; readonly expiresMs: number | undefined },
    authority: string | undefined,
  ): Promise<string | undefined> {
    const key = this.#keys().at(-1)?.privateKey;
    if (key === undefined) return undefined;
    const { name, uid, role, expiresMs } = subject;
    const token = new SignJWT({ role, ...(authority !== undefined && { ca: authority }) })
      .setProtectedHeader({ alg: algorithm })
      .setSubject(name)
      .setJti(uid);
    if (expiresMs !== undefined) token.setExpirationTime(Math.floor(expiresMs / 1_000));
    return token.sign(key);
  }

  /**
   * The subject of a token; undefined if this cluster did not issue it. Expiry is checked against its object.
   */
  async verify(token: string): Promise<Verified | undefined> {
    const digest = hash128(token);
    const known = this.#known; // a result for these keys must not be cached for later ones
    const before = known.get(digest);
    if (before !== undefined) return before;
    for (const { publicKey, generation } of this.#keys().toReversed()) {
      const named = await verified(token, publicKey);
      if (named === undefined) continue;
      const subject = { ...named, generation };
      if (known.size >= knownMax) known.clear();
      known.set(digest, subject);
      return subject;
    }
    return undefined;
  }

  /** The keys have changed: each token is verified again. */
  forget(): void {
    this.#known = new Map();
  }
}

async function verified(token: string, publicKey: KeyObject): Promise<TokenSubject | undefined> {
  try {
    const anyTime = new Date(0); // Expiry is checked against its object.
    const { payload } = await jwtVerify(token, publicKey, { algorithms: [algorithm], currentDate: anyTime });
    const { sub: name, jti: uid } = payload;
    return name === undefined || uid === undefined ? undefined : { name, uid };
  } catch {
    return undefined;
  }
}
