// The certificate of a machine, and what the cluster remembers of it.

import { createPublicKey, X509Certificate } from 'node:crypto';
import type { CaRecord, IssuedCertificate, JoinedMachine } from '../../model/security/security.ts';
import { type ClusterTrust, type Credentials, newCredentials } from './credentials.ts';
import type { Identity } from './identity.ts';
import { type Authority, type Issue, issueLeaf } from './issuing.ts';
import { type KeyPair, newKeyPair } from './key-pairs.ts';
import { keyHashOf } from './public-key.ts';
import { type BoxKeys, newBoxKeys } from './sealing.ts';
import { fingerprintOf } from './trust.ts';

/** An authority of the cluster with this domain. */
export interface Signer extends CaRecord, Authority {
  readonly domain: string;
}

export function signerOf(domain: string, authority: Authority): Signer {
  const certificate = new X509Certificate(authority.certificate);
  const expires = new Date(certificate.validTo).toISOString();
  return { ...authority, domain, fingerprint: fingerprintOf(certificate), expires };
}

/** What the state holds of it. */
export const recordOf = ({ certificate, fingerprint, expires }: Signer): CaRecord => ({
  certificate,
  fingerprint,
  expires,
});

/** All that a machine keeps for itself. */
export interface MachineKeys extends KeyPair {
  readonly box: BoxKeys;
}

export const newMachineKeys = (): MachineKeys => ({ ...newKeyPair(), box: newBoxKeys() });

export interface Certified {
  /** PEM. */
  readonly certificate: string;
  readonly issued: IssuedCertificate;
}

/** `issue`: default in a process of its own. */
export async function certify(
  signer: Signer,
  subject: { readonly identity: Identity; readonly publicKey: string; readonly addresses: readonly string[] },
  { nowMs, issue }: { readonly nowMs: number; readonly issue?: Issue | undefined },
): Promise<Certified> {
  const certificate = await issueLeaf(signer, subject, nowMs, issue);
  return { certificate, issued: issuedOf(new X509Certificate(certificate), signer.fingerprint) };
}

/** For a machine that has no keys yet: its credentials, and what the state holds of it. */
export async function enrolMachine(
  signer: Signer,
  trust: ClusterTrust,
  { identity, addresses }: { readonly identity: Identity; readonly addresses: readonly string[] },
  options: Parameters<typeof certify>[2],
): Promise<{ readonly credentials: Credentials; readonly machine: JoinedMachine }> {
  const keys = newMachineKeys();
  const { publicKey, box } = keys;
  const { certificate, issued } = await certify(signer, { identity, publicKey, addresses }, options);
  return {
    credentials: newCredentials(keys, certificate, trust),
    machine: { ...identity, key: keyHashOf(createPublicKey(publicKey)), box: box.publicKey, ...issued },
  };
}

/** `authority`: fingerprint of the one that signed it. */
export const issuedOf = (certificate: X509Certificate, authority: string): IssuedCertificate => ({
  authority,
  expires: new Date(certificate.validTo).toISOString(),
});
