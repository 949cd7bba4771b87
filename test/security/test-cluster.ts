// A cluster's authority in this process, and credentials that it signs: quick, since nothing is asked of another process.

import { X509Certificate } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { CredentialFile, type Credentials } from '../../src/platform/pki/credentials.ts';
import { type Identity, newDomain } from '../../src/platform/pki/identity.ts';
import { type Authority, issueLeaf, issueProxyLeaf, newCa } from '../../src/platform/pki/issuing.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { keyHashOf } from '../../src/platform/pki/public-key.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';

/** As in the list of members. */
export const keyOf = ({ certificates: [leaf = ''] }: Credentials): string =>
  keyHashOf(new X509Certificate(leaf).publicKey);

export interface TestCluster {
  readonly domain: string;
  readonly authority: Authority;
  credentialsOf(identity: Identity, nowMs?: number): Promise<Credentials>;
  /** For the proxy of the node whose agent has `agent`. */
  proxyOf(node: string, agent: Credentials): Promise<Credentials>;
  /** Writes them into the data directory of a process, which may run. */
  equip(directory: string, identity: Identity): Promise<void>;
}

/** `domain`: default a new one. */
export async function testCluster(domain = newDomain()): Promise<TestCluster> {
  const authority = await newCa({ domain }, Date.now(), issueHere);
  const credentialsOf: TestCluster['credentialsOf'] = async (identity, nowMs = Date.now()) => {
    const { publicKey, privateKey } = newKeyPair();
    const subject = { identity, publicKey, addresses: ['127.0.0.1'] };
    const certificate = await issueLeaf({ ...authority, domain }, subject, nowMs, issueHere);
    return {
      certificates: [certificate],
      privateKey,
      authorities: [authority.certificate],
      box: newBoxKeys(),
    };
  };
  return {
    domain,
    authority,
    credentialsOf,
    proxyOf: async (node, agent) => {
      const { publicKey, privateKey } = newKeyPair();
      const subject = { node, agentKey: keyOf(agent), publicKey };
      const certificate = await issueProxyLeaf({ ...authority, domain }, subject, Date.now(), issueHere);
      return { ...agent, certificates: [certificate], privateKey };
    },
    equip: async (directory, identity) => {
      mkdirSync(directory, { recursive: true });
      new CredentialFile(directory).replace(await credentialsOf(identity));
    },
  };
}
