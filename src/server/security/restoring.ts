// Restores a secure cluster: the recovery key decrypts its secrets, and the first peer gets credentials from
// the same CA, so agents, access tokens and service secrets keep working.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import type { SecurityRow } from '../../model/security/security.ts';
import { enrolMachine } from '../../platform/pki/certify.ts';
import { type OpenSecret, openSecrets, openSigner, sealSecrets } from '../../platform/pki/cluster-secret.ts';
import { CredentialFile, trustOf } from '../../platform/pki/credentials.ts';
import { writeFirstCommand } from '../../platform/pki/first-command.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { ownAddresses } from '../../platform/pki/own-addresses.ts';
import { parseRecoveryKey } from '../../platform/pki/recovery-key.ts';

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
  const secrets = opened(cluster, peer.recoveryKey);
  const current = secrets.at(-1);
  const signer = current && openSigner(current, cluster);
  if (signer === undefined) throw foreignKey();
  const subject = { identity: { role: 'peer', name }, addresses: ownAddresses() } as const;
  const { credentials, machine } = await enrolMachine(signer, trustOf(cluster), subject, { nowMs, issue });
  writeFirstCommand(directory, {
    kind: 'machine.restore',
    machine,
    sealed: sealSecrets(secrets, cluster.domain, machine.box),
  });
  new CredentialFile(directory).replace(credentials);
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
