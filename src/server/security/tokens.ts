// Access tokens: JWTs that every peer signs and verifies with the cluster keys.
// The signature proves that the cluster issued a token. Its object in the state decides its validity and
// role, so each peer rejects a revoked token as soon as it has applied the revocation.

import { jwtVerify, SignJWT } from 'jose';
import type { KeyObject } from 'node:crypto';
import { hash128 } from '../../lib/hash.ts';

export interface TokenKeys {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
  /** Of the cluster secret that they derive from. */
  readonly generation: number;
}

/** What names the object of a token. */
export interface TokenSubject {
  readonly name: string;
  readonly uid: string;
}

type Verified = TokenSubject & Pick<TokenKeys, 'generation'>;

const algorithm = 'EdDSA';
/** Verified tokens that are remembered: a signature costs more than everything else that a small request needs. */
const knownMax = 1_024;

export class AccessTokens {
  readonly #keys: () => readonly TokenKeys[];
  /** By a digest of the token. */
  #known = new Map<string, Verified>();

  /** `keys`: the ones that count now; the last one signs. */
  constructor(keys: () => readonly TokenKeys[]) {
    this.#keys = keys;
  }

  /**
   * The same token each time. `authority`: SHA-256 of the cluster's authority, in hex: by it, a client that has nothing but the token
   * recognises the cluster.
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

  /** Whose token it is; undefined for one that this cluster did not make. Its object says whether it has expired. */
  async verify(token: string): Promise<Verified | undefined> {
    const digest = hash128(token);
    const known = this.#known; // what is verified with these keys is not remembered beyond them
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
    const anyTime = new Date(0); // Its object has the date that counts.
    const { payload } = await jwtVerify(token, publicKey, { algorithms: [algorithm], currentDate: anyTime });
    const { sub: name, jti: uid } = payload;
    return name === undefined || uid === undefined ? undefined : { name, uid };
  } catch {
    return undefined;
  }
}
