// Issues a machine's certificate, and the record that the cluster keeps of it.

import { createPublicKey, X509Certificate } from 'node:crypto';
import type { CaRecord, IssuedCertificate, JoinedMachine } from '../../model/security/security.ts';
import { type ClusterTrust, type Credentials, newCredentials } from './credentials.ts';
import type { Identity } from './identity.ts';
import { type Authority, type Issue, issueLeaf } from './issuing.ts';
import { type KeyPair, newKeyPair } from './key-pairs.ts';
import { keyHashOf } from './public-key.ts';
import { type BoxKeys, newBoxKeys } from './sealing.ts';
import { fingerprintOf } from './trust.ts';

/** A CA of the cluster with this domain. */
export interface Signer extends CaRecord, Authority {
  readonly domain: string;
}

export function signerOf(domain: string, authority: Authority): Signer {
  const certificate = new X509Certificate(authority.certificate);
  const expires = new Date(certificate.validTo).toISOString();
  return { ...authority, domain, fingerprint: fingerprintOf(certificate), expires };
}

/** The CA's record in the state. */
export const recordOf = ({ certificate, fingerprint, expires }: Signer): CaRecord => ({
  certificate,
  fingerprint,
  expires,
});

/** A machine's private keys. */
export interface MachineKeys extends KeyPair {
  readonly box: BoxKeys;
}

export const newMachineKeys = (): MachineKeys => ({ ...newKeyPair(), box: newBoxKeys() });

export interface Certified {
  /** PEM. */
  readonly certificate: string;
  readonly issued: IssuedCertificate;
}

/** `issue` defaults to a separate process. */
export async function certify(
  signer: Signer,
  subject: { readonly identity: Identity; readonly publicKey: string; readonly addresses: readonly string[] },
  { nowMs, issue }: { readonly nowMs: number; readonly issue?: Issue | undefined },
): Promise<Certified> {
  const certificate = await issueLeaf(signer, subject, nowMs, issue);
  return { certificate, issued: issuedOf(new X509Certificate(certificate), signer.fingerprint) };
}

/** Generates keys for a new machine, and returns its credentials and its record. */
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

/** `authority` is the fingerprint of the issuing CA. */
export const issuedOf = (certificate: X509Certificate, authority: string): IssuedCertificate => ({
  authority,
  expires: new Date(certificate.validTo).toISOString(),
});
