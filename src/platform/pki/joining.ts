// Implements `orion cluster join`: generates keys, requests certificates from a peer in the token, and stores them in the data
// directories.
//
// J1. The peer is verified only by the CA hash in the token.
// J2. A request without a response is retried with the same keys, which the cluster accepts as a repeat. That also holds for a
//     repeated command (joining-keys.ts).
// J3. Each peer gets several tries, however long those before have taken.

import { parseAddress } from '../../lib/address.ts';
import { isOrionError, messageOf, OrionError, passingCodes } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { sleep } from '../../lib/until.ts';
import { responseMsOf } from '../../protocol/api/deadlines.ts';
import {
  type JoinResponse,
  joinResponseSchema,
  type JoinBody,
  type NewMachine,
} from '../../protocol/api/machines.ts';
import { problemError } from '../../protocol/api/problem.ts';
import { makeDirectories } from '../fs/directories.ts';
import { CredentialFile, newCredentials } from './credentials.ts';
import { type Invitation, inviteIdOf, parseInvitation } from './invitation.ts';
import { joiningKeys } from './joining-keys.ts';
import { callPeer, type PeerResponse } from './peer-call.ts';
import { provedMachine } from './proved-machine.ts';
import { fingerprintOf, type Presented, Trust } from './trust.ts';

export interface JoiningMachine extends Pick<NewMachine, 'role' | 'name' | 'addresses' | 'joins'> {
  /** Its data directory, created if missing. */
  readonly directory: string;
}

export interface JoinOptions {
  /** Has the keys while the outcome is unknown (J2). */
  readonly keysFile?: string;
  /** Reports each failure that is retried, once. */
  readonly say?: (text: string) => void;
}

const roundsMin = 3;
/** Tries that fail at once are repeated for this long, which outlasts an election or the restart of a peer. */
const retryMsMin = 15_000;

/**
 * Writes each machine's credentials into its directory. Throws USAGE for a malformed token, CONFLICT for a directory that belongs
 * to a cluster or a name that is taken, FORBIDDEN for a token that is no longer valid, and UNREACHABLE if no peer responds.
 */
export async function joinCluster(
  token: string,
  machines: readonly JoiningMachine[],
  { keysFile, say }: JoinOptions = {},
): Promise<JoinResponse> {
  const invitation = parseInvitation(token);
  const joining = machines.map((machine) => {
    makeDirectories(machine.directory, 0o700);
    const file = new CredentialFile(machine.directory);
    if (file.current !== undefined) {
      const message = `${machine.directory} belongs to a cluster already: remove this machine from that cluster, and empty the directory first.`;
      throw new OrionError('CONFLICT', message);
    }
    return { machine, file };
  });
  const { secret } = invitation;
  const { keys, isRepeated, forget } = joiningKeys(
    `${inviteIdOf(invitation)} ${machines[0]?.name}`,
    keysFile,
  );
  const body: JoinBody = {
    secret,
    machines: machines.map((machine) => provedMachine(secret, machine, keys[machine.role])),
  };
  const retried = new Set<string>();
  const accepted = await askInTurn(invitation, body, (problem) => {
    if (!retried.has(problem)) say?.(`still trying: ${problem}`);
    retried.add(problem);
  }).catch((error: unknown) => {
    const isUnused = !isRepeated && retried.size === 0 && isOrionError(error, 'CONFLICT', 'FORBIDDEN');
    if (isUnused) forget();
    throw error;
  });
  const response = joinResponseSchema.parse(JSON.parse(accepted.body));
  for (const [at, { machine, file }] of joining.entries()) {
    file.replace(newCredentials(keys[machine.role], response.certificates[at] ?? '', response));
  }
  forget();
  return response;
}

/** J2. The first response from any peer. */
async function askInTurn(
  { authority, peers }: Invitation,
  body: JoinBody,
  onRetry: (problem: string) => void,
): Promise<PeerResponse> {
  const deadlineMs = performance.now() + retryMsMin;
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
      const response = await callPeer({
        address,
        path: '/api/join',
        body,
        refusalOf,
        timeoutMs: responseMsOf('POST', '/api/join'),
      });
      if (response.status === 200) return response;
      throw problemError(response.status, response.body);
    } catch (error) {
      // Just after a rotation, some peers do not present the new CA yet.
      const hasOthers = !isTrusted && turn + 1 < peers.length;
      if (!hasOthers && !isOrionError(error, 'UNREACHABLE', ...passingCodes)) throw error;
      if (turn + 1 >= roundsMin * peers.length && performance.now() > deadlineMs) throw error; // J3
      onRetry(messageOf(error));
    }
    if ((turn + 1) % peers.length === 0) {
      await sleep(limits.joinRetryMs);
    }
  }
}

/** Verifies the peer by nothing but the CA hash in the token (J1). */
function refusalBy(fingerprint: string, presented: Presented): string | undefined {
  const authority = presented.authorities.find((one) => fingerprintOf(one) === fingerprint);
  if (authority === undefined) return 'its CA is not the one in the token';
  return new Trust([authority.toString()]).refusalOfPeer(presented);
}
