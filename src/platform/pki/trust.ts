// Verifies that a certificate belongs to this cluster, and extracts its identity. Both sides of every connection use it.
//
// T1. Only a signature by a trusted CA's key counts. Names and TLS error codes prove nothing: a foreign CA can have the same
//     name, and its certificates expire with the same code.
// T2. A CA signed by a trusted CA is trusted, too, so machines follow any number of rotations.
// T3. Dates are reported, not enforced: a machine that was off for long, or whose clock is wrong, must be able to renew its
//     certificate.

import { X509Certificate } from 'node:crypto';
import { unknownCa } from '../../model/security/security.ts';
import { agentKeyIn, type Identity, identityOf, type ProxyIdentity } from './identity.ts';
import { keyHashOf } from './public-key.ts';

/** What the other side of a TLS connection presented, and proved to have the key of. */
export interface Presented {
  readonly leaf: X509Certificate;
  /** The CA certificates in its chain. */
  readonly authorities: readonly X509Certificate[];
}

export type Verdict =
  | {
      readonly kind: 'trusted';
      readonly identity: Identity | ProxyIdentity;
      /** SHA-256 of the public key that identifies the machine, in hex. For a proxy, it is that of its node's agent. */
      readonly key: string;
      /** The issuing CA, as PEM. */
      readonly authority: string;
      readonly validFromMs: number;
      readonly validToMs: number;
    }
  | { readonly kind: 'refused'; readonly reason: string };

export class Trust {
  readonly #authorities: readonly X509Certificate[];

  /** PEM of each certificate that is trusted. Throws for text that is none. */
  constructor(authorities: readonly string[]) {
    this.#authorities = authorities.map((pem) => new X509Certificate(pem));
  }

  /** T2. Those of `presented` to which a trusted one leads. */
  #followed(presented: readonly X509Certificate[]): readonly X509Certificate[] {
    const known = [...this.#authorities];
    // The loop also visits what it appends.
    for (const issuer of known) {
      known.push(...presented.filter((one) => one.ca && !known.includes(one) && isSignedBy(one, issuer)));
    }
    return known.slice(this.#authorities.length);
  }

  verify({ leaf, authorities }: Presented): Verdict {
    const authority =
      this.#authorities.find((one) => isSignedBy(leaf, one)) ??
      this.#followed(authorities).find((one) => isSignedBy(leaf, one));
    if (authority === undefined) {
      return { kind: 'refused', reason: unknownCa };
    }
    const domain = domainOf(authority);
    const identities = namesOf(leaf).flatMap((name) => identityOf(name, domain) ?? []);
    const [identity] = identities;
    if (leaf.ca || identity === undefined || identities.length > 1) {
      return { kind: 'refused', reason: 'its certificate names no peer or agent of this cluster' };
    }
    const [agentKey] = namesOf(leaf).flatMap((name) => agentKeyIn(name, domain) ?? []);
    return {
      kind: 'trusted',
      identity: agentKey === undefined ? identity : { role: 'proxy', name: identity.name },
      key: agentKey ?? keyHashOf(leaf.publicKey),
      authority: authority.toString(),
      validFromMs: Date.parse(leaf.validFrom),
      validToMs: Date.parse(leaf.validTo),
    };
  }

  /** Why the other side is no peer of this cluster, or undefined. */
  refusalOfPeer(presented: Presented): string | undefined {
    const verdict = this.verify(presented);
    if (verdict.kind === 'refused') return verdict.reason;
    return verdict.identity.role === 'peer' ? undefined : 'it is not a peer';
  }
}

/** SHA-256 of a certificate, in hex. Tokens and invitations name the CA by it. */
export const fingerprintOf = (certificate: X509Certificate): string =>
  certificate.fingerprint256.replaceAll(':', '').toLowerCase();

/** The cluster's domain, to which the CA is constrained. */
export const domainOf = (authority: X509Certificate): string =>
  /^CN=([a-z0-9.]+)$/m.exec(authority.subject)?.[1] ?? '';

/** Verifies the signature, since a foreign CA can have the same name (T1). */
function isSignedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  try {
    return certificate.issuer === authority.subject && certificate.verify(authority.publicKey);
  } catch {
    return false; // a key of another kind
  }
}

/** The DNS names. Node quotes names with invalid characters, and those are never ours. */
const namesOf = ({ subjectAltName = '' }: X509Certificate): readonly string[] =>
  subjectAltName.split(', ').flatMap((entry) => /^DNS:([a-z0-9.-]+)$/.exec(entry)?.[1] ?? []);
