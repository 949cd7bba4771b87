// Implements `orion cluster join`: generates keys, requests certificates from a peer in the token, and stores them in the data
// directories.
//
// J1. The peer is verified only by the CA hash in the token.
// J2. A request without a response is retried with the same keys, which the cluster accepts as a repeat.

import { parseAddress } from '../../lib/address.ts';
import { isOrionError, OrionError, passingCodes } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import {
  type JoinResponse,
  joinResponseSchema,
  type JoinBody,
  type NewMachine,
} from '../../protocol/api/machines.ts';
import { problemError } from '../../protocol/api/problem.ts';
import { makeDirectories } from '../fs/directories.ts';
import { newMachineKeys } from './certify.ts';
import { CredentialFile, newCredentials } from './credentials.ts';
import { type Invitation, parseInvitation } from './invitation.ts';
import { callPeer, type PeerResponse } from './peer-call.ts';
import { provedMachine } from './proved-machine.ts';
import { fingerprintOf, type Presented, Trust } from './trust.ts';

export interface JoiningMachine extends Pick<NewMachine, 'role' | 'name' | 'addresses' | 'joins'> {
  /** Its data directory, created if missing. */
  readonly directory: string;
}

/**
 * Writes each machine's credentials into its directory. Throws USAGE for a malformed token, CONFLICT for a directory that belongs
 * to a cluster or a name that is taken, FORBIDDEN for a token that is no longer valid, and UNREACHABLE if no peer responds.
 */
export async function joinCluster(token: string, machines: readonly JoiningMachine[]): Promise<JoinResponse> {
  const invitation = parseInvitation(token);
  const joining = machines.map((machine) => {
    makeDirectories(machine.directory, 0o700);
    const file = new CredentialFile(machine.directory);
    if (file.current !== undefined) {
      const message = `${machine.directory} belongs to a cluster already: remove this machine from that cluster, and empty the directory first.`;
      throw new OrionError('CONFLICT', message);
    }
    return { machine, file, keys: newMachineKeys() };
  });
  const { secret } = invitation;
  const body: JoinBody = {
    secret,
    machines: joining.map(({ machine, keys }) => provedMachine(secret, machine, keys)),
  };
  const response = joinResponseSchema.parse(JSON.parse((await askInTurn(invitation, body)).body));
  for (const [at, { file, keys }] of joining.entries()) {
    file.replace(newCredentials(keys, response.certificates[at] ?? '', response));
  }
  return response;
}

/** J2. The first response from any peer. */
async function askInTurn({ authority, peers }: Invitation, body: JoinBody): Promise<PeerResponse> {
  const deadlineMs = performance.now() + limits.joinMs;
  for (let turn = 0; ; turn += 1) {
    const text = peers[turn % peers.length] ?? '';
    let isTrusted = true;
    try {
      const address = parseAddress(text);
      if (address === undefined)
        throw new OrionError('USAGE', `The token contains the invalid address "${text}".`);
      const refusalOf = (presented: Presented): string | undefined => {
        const refusal = refusalBy(authority, presented);
        isTrusted = refusal === undefined;
        return refusal;
      };
      const response = await callPeer({ address, path: '/api/join', body, refusalOf });
      if (response.status === 200) return response;
      throw problemError(response.status, response.body);
    } catch (error) {
      // Just after a rotation, some peers do not present the new CA yet.
      const hasOthers = !isTrusted && turn + 1 < peers.length;
      const mayPass = hasOthers || isOrionError(error, 'UNREACHABLE', ...passingCodes);
      if (!mayPass || performance.now() > deadlineMs) throw error;
    }
    if ((turn + 1) % peers.length === 0) {
      await new Promise((resolve) => setTimeout(resolve, limits.joinRetryMs));
    }
  }
}

/** Verifies the peer by nothing but the CA hash in the token (J1). */
function refusalBy(fingerprint: string, presented: Presented): string | undefined {
  const authority = presented.authorities.find((one) => fingerprintOf(one) === fingerprint);
  if (authority === undefined) return 'its CA is not the one in the token';
  return new Trust([authority.toString()]).refusalOfPeer(presented);
}
