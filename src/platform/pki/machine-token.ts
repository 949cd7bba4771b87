// Creates an admin token with a local peer's credentials, which grant their reader everything that the peer can do. This yields a
// cluster's first token, and a new one when all are lost.

import { addressOfUrl } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import { problemError } from '../../protocol/api/problem.ts';
import { newTokenSchema } from '../../protocol/api/tokens.ts';
import { CredentialFile } from './credentials.ts';
import { callPeer } from './peer-call.ts';
import { Trust } from './trust.ts';

export interface MachineTokenOptions {
  /** The local peer's data directory. */
  readonly directory: string;
  /** URL of its API. */
  readonly api: string;
  /** Of the token, which has the role `admin`. */
  readonly name: string;
}

/** Throws CONFIG_INVALID where the peer has no credentials, CONFLICT for a name that is taken, UNREACHABLE, or what the peer refuses. */
export async function tokenOfMachine({ directory, api, name }: MachineTokenOptions): Promise<string> {
  const { current: credentials } = new CredentialFile(directory);
  if (credentials === undefined) {
    throw new OrionError(
      'CONFIG_INVALID',
      `${directory} is not the data directory of a peer in a secure cluster.`,
    );
  }
  const trust = new Trust(credentials.authorities);
  const { status, body } = await callPeer({
    address: addressOfUrl(api),
    path: '/api/tokens',
    headers: { 'orion-caller': `admin ${name}` },
    body: { name, role: 'admin' },
    credentials,
    refusalOf: (presented) => trust.refusalOfPeer(presented),
  });
  if (status !== 201) throw problemError(status, body);
  return newTokenSchema.parse(JSON.parse(body)).token;
}
