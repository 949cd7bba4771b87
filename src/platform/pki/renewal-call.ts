// A machine asks the peers of its cluster for another certificate. They decide whether it needs one: their clocks count, and only they
// know of another authority.

import { addressOfUrl } from '../../lib/address.ts';
import { isOrionError } from '../../lib/errors.ts';
import { type RenewResponse, renewResponseSchema } from '../../protocol/api/machines.ts';
import { problemError } from '../../protocol/api/problem.ts';
import { type CredentialFile, type Credentials, withTrust } from './credentials.ts';
import { callPeer } from './peer-call.ts';
import { Trust } from './trust.ts';

/**
 * `peers`: URLs of their APIs, asked in turn. Throws what the last one said: UNREACHABLE, FORBIDDEN for a machine that was removed, or
 * another code of the API.
 */
export async function askForRenewal(
  file: CredentialFile,
  peers: readonly string[],
  addresses: readonly string[],
): Promise<void> {
  const { current } = file;
  if (current === undefined) return;
  for (const [at, url] of peers.entries()) {
    try {
      const answer = await ask(url, current, addresses);
      const next = withTrust(current, answer, answer.certificate);
      if (next !== current) file.replace(next);
      return;
    } catch (error) {
      if (at === peers.length - 1 || !isOrionError(error)) throw error;
    }
  }
}

async function ask(
  url: string,
  credentials: Credentials,
  addresses: readonly string[],
): Promise<RenewResponse> {
  const trust = new Trust(credentials.authorities);
  const { status, body } = await callPeer({
    address: addressOfUrl(url),
    path: '/api/certificates/renew',
    body: { addresses },
    credentials,
    refusalOf: (presented) => trust.refusalOfPeer(presented),
  });
  if (status !== 200) throw problemError(status, body);
  return renewResponseSchema.parse(JSON.parse(body));
}
