// Local CAs, which sign certificates for private names that no public CA signs. They have no rights in the cluster: machines do
// not trust them.
//
// L1. The first CA can sign only private names and addresses. Any other host (one without a dot, or a public address) gets a CA
//     that can sign only for that host. A browser that trusts them is thus exposed only for these hosts, and existing CAs stay
//     valid.

import { isIP } from 'node:net';
import { localAddresses, localNames } from '../../model/network/private-hosts.ts';
import { localCasSecret } from '../../model/security/own-secrets.ts';
import {
  type Authority,
  caMs,
  type Issue,
  issueElsewhere,
  leafMs,
  validity,
} from '../../platform/pki/issuing.ts';
import { newKeyPair } from '../../platform/pki/key-pairs.ts';
import { permits, type Permitted, prefixOf } from '../../platform/pki/name-constraints.ts';
import type { KeptTexts } from '../../server/security/kept-texts.ts';

export interface LocalCa extends Authority {
  readonly permitted: Permitted;
}

/** Oldest first. */
export function readLocalCas(texts: Pick<KeptTexts, 'open'>): readonly LocalCa[] {
  const text = texts.open(localCasSecret);
  return text === undefined ? [] : (JSON.parse(text) as readonly LocalCa[]);
}

/** The one of `authorities` that may sign for `host`. */
export const caFor = (authorities: readonly LocalCa[], host: string): LocalCa | undefined =>
  authorities.find(({ permitted }) => permits(permitted, withoutStar(host)));

/** Creates a CA for `host` and similar hosts (L1). `cluster` is the name of the cluster. */
export async function newLocalCa(
  host: string,
  { cluster, nowMs, issue = issueElsewhere }: IssuingFor,
): Promise<LocalCa> {
  const name = withoutStar(host);
  const common = { names: localNames, addresses: localAddresses };
  const own =
    isIP(name) === 0 ? { names: [name], addresses: [] } : { names: [], addresses: [prefixOf(name)] };
  const isCommon = permits(common, name);
  const permitted = isCommon ? common : own;
  const { publicKey, privateKey } = newKeyPair();
  const certificate = await issue({
    kind: 'authority',
    commonName: plain(isCommon ? `orion ${cluster}` : `orion ${cluster} ${name}`),
    permitted,
    ...validity(nowMs, caMs),
    publicKey,
    signingKey: privateKey,
  });
  return { certificate, privateKey, permitted };
}

/** A certificate for `host`, with a new key. */
export async function issueLocal(
  authority: LocalCa,
  host: string,
  { nowMs, issue = issueElsewhere }: Omit<IssuingFor, 'cluster'>,
): Promise<{ readonly chain: string; readonly privateKey: string }> {
  const { publicKey, privateKey } = newKeyPair();
  const isAddress = isIP(host) !== 0;
  const chain = await issue({
    kind: 'leaf',
    commonName: plain(isAddress ? `address ${host}` : host), // OpenSSL takes a lone address for a DNS name
    names: isAddress ? [] : [host],
    addresses: isAddress ? [host] : [],
    isForBrowsers: true,
    ...validity(nowMs, leafMs),
    publicKey,
    signingKey: authority.privateKey,
    issuer: authority.certificate,
  });
  return { chain, privateKey };
}

interface IssuingFor {
  readonly cluster: string;
  readonly nowMs: number;
  /** Default: in a child process. */
  readonly issue?: Issue | undefined;
}

/** Characters (RFC 5280, ub-common-name). */
const commonNameMax = 64;

/** Other characters would have to be escaped in the name of a subject. */
const plain = (name: string): string => name.replaceAll(/[^\w .:-]/g, '').slice(0, commonNameMax);

const withoutStar = (host: string): string => host.replace(/^\*\./, '');
