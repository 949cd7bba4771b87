// Requests a certificate renewal. The peers decide whether one is due, by their clocks and their current CA.

import { addressOfUrl } from '../../lib/address.ts';
import { isOrionError } from '../../lib/errors.ts';
import { responseMsOf } from '../../protocol/api/deadlines.ts';
import {
  type AgentRenewalBody,
  type RenewResponse,
  renewResponseSchema,
} from '../../protocol/api/machines.ts';
import { problemError } from '../../protocol/api/problem.ts';
import { type CredentialFile, type Credentials, withTrust } from './credentials.ts';
import { callPeer } from './peer-call.ts';
import { Trust } from './trust.ts';

/**
 * Tries the API URLs in `peers` in turn, and returns the certificate for `agent.proxyKey` if one was issued. Throws REMOVED at once,
 * or else the last error: UNREACHABLE, FORBIDDEN for a machine that is no member, or another API code.
 */
export async function askForRenewal(
  file: CredentialFile,
  peers: readonly string[],
  addresses: readonly string[],
  agent?: AgentRenewalBody,
): Promise<string | undefined> {
  const { current } = file;
  if (current === undefined) return undefined;
  for (const [at, url] of peers.entries()) {
    try {
      const response = await post(url, current, { addresses, agent });
      const next = withTrust(current, response, response.certificate);
      if (next !== current) file.replace(next);
      return response.proxyCertificate;
    } catch (error) {
      if (at === peers.length - 1 || !isOrionError(error) || isOrionError(error, 'REMOVED')) throw error;
    }
  }
  return undefined;
}

/** Asks one peer, and stores nothing. */
export function requestRenewal(
  url: string,
  credentials: Credentials,
  addresses: readonly string[],
  timeoutMs?: number,
): Promise<RenewResponse> {
  return post(url, credentials, { addresses }, timeoutMs);
}

const path = '/api/certificates/renew';

async function post(
  url: string,
  credentials: Credentials,
  request: { readonly addresses: readonly string[]; readonly agent?: AgentRenewalBody | undefined },
  timeoutMs: number = responseMsOf('POST', path),
): Promise<RenewResponse> {
  const trust = new Trust(credentials.authorities);
  const { status, body } = await callPeer({
    address: addressOfUrl(url),
    path,
    body: request,
    credentials,
    timeoutMs,
    refusalOf: (presented) => trust.refusalOfPeer(presented),
  });
  if (status !== 200) throw problemError(status, body);
  return renewResponseSchema.parse(JSON.parse(body));
}
