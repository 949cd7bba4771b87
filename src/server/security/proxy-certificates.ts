// Issues the certificates of proxies. The state has no record of them: each names the key of its node's agent, so it ends with that
// key, or with its CA.

import { X509Certificate } from 'node:crypto';
import type { CredentialRow } from '../../model/security/security.ts';
import type { Signer } from '../../platform/pki/certify.ts';
import { type Issue, issueProxyLeaf } from '../../platform/pki/issuing.ts';
import { parsePublicKey } from '../../platform/pki/public-key.ts';
import type { AgentRenewalBody } from '../../protocol/api/machines.ts';
import { isGood } from './validity.ts';

/** Undefined if the one that the proxy has is still good. Throws INVALID. */
export async function certifyProxy(
  signer: Signer,
  agent: CredentialRow,
  { proxyKey, proxyCertificate }: AgentRenewalBody,
  { nowMs, issue }: { readonly nowMs: number; readonly issue: Issue | undefined },
): Promise<string | undefined> {
  const leaf = parsed(proxyCertificate ?? '');
  if (leaf !== undefined && isGood(leaf, { signer, addresses: [], nowMs })) return undefined;
  const publicKey = parsePublicKey(proxyKey).export({ type: 'spki', format: 'pem' }).toString();
  return issueProxyLeaf(signer, { node: agent.name, agentKey: agent.key, publicKey }, nowMs, issue);
}

function parsed(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}
