// Issues a cluster's CA, peer, agent and proxy certificates. Keys are ECDSA P-256, which browsers accept, too.

import { limits } from '../../lib/limits.ts';
import { localAddresses } from '../../model/network/private-hosts.ts';
import { callHelper } from '../process/call-helper.ts';
import { quickTool } from '../process/run.ts';
import { hostNameOf, type Identity, proxyNamesOf } from './identity.ts';
import { newKeyPair } from './key-pairs.ts';
import { permits, type Permitted, prefixOf, signableBy } from './name-constraints.ts';

const dayMs = 86_400_000;
/** How long a certificate of a peer or an agent is valid. It is renewed when a third of that has passed. */
export const leafMs = 90 * dayMs;
export const caMs = 3_650 * dayMs;

interface OrderCommon {
  readonly commonName: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** PEM. */
  readonly publicKey: string;
  /** PEM of the issuer's private key. */
  readonly signingKey: string;
  /** PEM of the issuer's certificate; absent: it signs itself. */
  readonly issuer?: string;
}

/** For the process that issues it (issuing-main.ts). */
export type CertificateOrder =
  | (OrderCommon & {
      readonly kind: 'authority';
      readonly permitted: Permitted;
    })
  | (OrderCommon & {
      readonly kind: 'leaf';
      readonly names: readonly string[];
      /** IP addresses, for programs that call it by one. */
      readonly addresses: readonly string[];
      /** It serves a route, and is no client's certificate. */
      readonly isForBrowsers?: true;
    });

/** Resolves with PEM. */
export type Issue = (order: CertificateOrder) => Promise<string>;

export interface Authority {
  /** PEM. */
  readonly certificate: string;
  readonly privateKey: string;
}

/** What the CA of a cluster signs for, besides private addresses. Users import it into their browsers. */
export interface CaScope {
  /** See identity.ts. */
  readonly domain: string;
  /** Those of the peers. */
  readonly addresses?: readonly string[];
}

function permittedIn({ domain, addresses = [] }: CaScope): Permitted {
  const others = addresses.filter((one) => !permits({ names: [], addresses: localAddresses }, one));
  return { names: [domain], addresses: [...localAddresses, ...new Set(others.map(prefixOf))] };
}

export async function newCa(
  scope: CaScope,
  nowMs: number,
  issue: Issue = issueElsewhere,
): Promise<Authority> {
  const { publicKey, privateKey } = newKeyPair();
  const certificate = await issue({
    kind: 'authority',
    commonName: scope.domain,
    permitted: permittedIn(scope),
    ...validity(nowMs, caMs),
    publicKey,
    signingKey: privateKey,
  });
  return { certificate, privateKey };
}

/** Cross-signs `next` with the previous CA, so that machines that trust the old one can follow (trust.ts, T2). */
export function crossCertificate(
  next: CaScope & { readonly publicKey: string },
  before: Authority,
  nowMs: number,
  issue: Issue = issueElsewhere,
): Promise<string> {
  return issue({
    kind: 'authority',
    commonName: next.domain,
    permitted: permittedIn(next),
    ...validity(nowMs, caMs),
    publicKey: next.publicKey,
    signingKey: before.privateKey,
    issuer: before.certificate,
  });
}

/** A certificate for a peer or an agent. `publicKey` is PEM; the private key stays on that machine. */
export function issueLeaf(
  authority: Authority & { readonly domain: string },
  subject: { readonly identity: Identity; readonly publicKey: string; readonly addresses: readonly string[] },
  nowMs: number,
  issue: Issue = issueElsewhere,
): Promise<string> {
  const { identity, publicKey, addresses } = subject;
  const name = hostNameOf(identity, authority.domain);
  return issue({
    kind: 'leaf',
    commonName: identity.name,
    names: [name],
    addresses: signableBy(authority.certificate, addresses),
    ...validity(nowMs, leafMs),
    publicKey,
    signingKey: authority.privateKey,
    issuer: authority.certificate,
  });
}

/** A certificate for the proxy of the node whose agent has `agentKey`. */
export function issueProxyLeaf(
  authority: Authority & { readonly domain: string },
  subject: { readonly node: string; readonly agentKey: string; readonly publicKey: string },
  nowMs: number,
  issue: Issue = issueElsewhere,
): Promise<string> {
  const { node, agentKey, publicKey } = subject;
  return issue({
    kind: 'leaf',
    commonName: node,
    names: proxyNamesOf(node, agentKey, authority.domain),
    addresses: [],
    ...validity(nowMs, leafMs),
    publicKey,
    signingKey: authority.privateKey,
    issuer: authority.certificate,
  });
}

/** Backdated by a day, for machines whose clocks are behind. */
export const validity = (nowMs: number, forMs: number): Pick<OrderCommon, 'fromMs' | 'toMs'> => ({
  fromMs: nowMs - dayMs,
  toMs: nowMs + forMs,
});

/** Runs in a separate process, because a certificate is needed only a few times a year. */
export function issueElsewhere(order: CertificateOrder): Promise<string> {
  return callHelper('certificateIssuer', order, {
    ...quickTool,
    timeoutMs: limits.renewMs,
    toError: ({ reason }) => new Error(`no certificate was issued for ${order.commonName}: ${reason}`),
  });
}
