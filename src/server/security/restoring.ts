// Restores a secure cluster: the recovery key decrypts its secrets, and the first peer gets credentials from
// the same CA, so agents, access tokens and service secrets keep working.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { randomHex } from '../../lib/hash.ts';
import type { CommandBody } from '../../model/command.ts';
import type { SecurityRow } from '../../model/security/security.ts';
import { enrolMachine, type Signer } from '../../platform/pki/certify.ts';
import { type OpenSecret, openSecrets, openSigner, sealSecrets } from '../../platform/pki/cluster-secret.ts';
import { CredentialFile, trustOf } from '../../platform/pki/credentials.ts';
import { writeFirstCommand } from '../../platform/pki/first-command.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { ownAddresses } from '../../platform/pki/own-addresses.ts';
import { parseRecoveryKey } from '../../platform/pki/recovery-key.ts';
import { AccessTokens, type TokenSubject } from './tokens.ts';

export interface RestoredPeer {
  /** Id of the peer. */
  readonly name: string;
  /** Its data directory. */
  readonly directory: string;
  /** As the operator entered it. */
  readonly recoveryKey: string;
  readonly nowMs: number;
  /** Default: in a separate process. */
  readonly issue?: Issue | undefined;
}

/**
 * `cluster`: from the backup. Throws USAGE for a malformed recovery key, FORBIDDEN for that of another
 * cluster.
 */
export async function enrolRestoredPeer(cluster: SecurityRow, peer: RestoredPeer): Promise<void> {
  const { name, directory, nowMs, issue } = peer;
  const { secrets, signer } = openWithRecoveryKey(cluster, peer.recoveryKey);
  const subject = { identity: { role: 'peer', name }, addresses: ownAddresses() } as const;
  const { credentials, machine } = await enrolMachine(signer, trustOf(cluster), subject, { nowMs, issue });
  writeFirstCommand(directory, {
    kind: 'machine.restore',
    machine,
    sealed: sealSecrets(secrets, cluster.domain, machine.box),
  });
  new CredentialFile(directory).replace(credentials);
}

/** Writes the credentials of the first machine's agent, and returns the commands that admit it in place of one with its name. */
export async function enrolRestoredAgent(
  cluster: SecurityRow,
  { name, directory, recoveryKey, nowMs, issue }: RestoredPeer,
): Promise<readonly CommandBody[]> {
  const { signer } = openWithRecoveryKey(cluster, recoveryKey);
  const identity = { role: 'agent', name } as const;
  const { credentials, machine } = await enrolMachine(
    signer,
    trustOf(cluster),
    { identity, addresses: [] },
    { nowMs, issue },
  );
  new CredentialFile(directory).replace(credentials);
  const id = randomHex(32);
  return [
    { kind: 'machine.remove', ...identity },
    { kind: 'invite.create', invite: { id, role: 'peer', seconds: 1 } }, // The agent is on the machine of the peer.
    { kind: 'machine.join', invite: id, machines: [machine], sealed: {} },
  ];
}

/** Signs an admin token, which is valid once the state has its object. */
export function signAdminToken(
  cluster: SecurityRow,
  recoveryKey: string,
  subject: TokenSubject,
): Promise<string | undefined> {
  const { secrets, signer } = openWithRecoveryKey(cluster, recoveryKey);
  const tokens = new AccessTokens(() =>
    secrets.map(({ keys, generation }) => Object.assign({ generation }, keys.token)),
  );
  return tokens.sign({ ...subject, role: 'admin', expiresMs: undefined }, signer.fingerprint);
}

/** Throws like {@link enrolRestoredPeer}. */
export function openWithRecoveryKey(
  cluster: SecurityRow,
  recoveryKey: string,
): { readonly secrets: readonly OpenSecret[]; readonly signer: Signer } {
  const secrets = opened(cluster, recoveryKey);
  const current = secrets.at(-1);
  const signer = current && openSigner(current, cluster);
  if (signer === undefined) throw foreignKey();
  return { secrets, signer };
}

function opened(cluster: SecurityRow, recoveryKey: string): readonly OpenSecret[] {
  const box = parseRecoveryKey(recoveryKey);
  try {
    return openSecrets(cluster, 'recovery', box);
  } catch (error) {
    throw isOrionError(error, 'FORBIDDEN') ? foreignKey() : error;
  }
}

const foreignKey = (): OrionError =>
  new OrionError('FORBIDDEN', 'This recovery key belongs to another cluster: it cannot decrypt this backup.');
