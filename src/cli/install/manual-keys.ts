// `orion cluster init --config`: the keys for the peers of a cluster.toml, which the user starts by hand.

import { mkdirSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { addressOfUrl, formatAddress } from '../../lib/address.ts';
import { present } from '../../lib/assert.ts';
import type { ClusterConfig } from '../../platform/config/cluster.ts';
import { foundCluster, type Founder } from '../../platform/pki/bootstrap.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { newRecoveryKey } from '../../platform/pki/recovery-key.ts';
import { agentDirectory, peerDirectory } from './machine.ts';

/** Writes `directory/ID/peer` and `directory/ID/agent` for each peer. Returns the recovery key, or undefined if the keys exist. */
export async function writeKeys({ peers }: ClusterConfig, directory: string): Promise<string | undefined> {
  if (peers.every(({ id }) => new CredentialFile(peerDirectory(join(directory, id))).current !== undefined))
    return undefined;
  const [first, ...others] = peers.map(({ id: name, api }): Founder & { readonly api: string } => {
    const address = addressOfUrl(api);
    const peer = { name, directory: peerDirectory(join(directory, name)) };
    const agent = { name, directory: agentDirectory(join(directory, name)) };
    for (const one of [peer, agent]) mkdirSync(one.directory, { recursive: true, mode: 0o700 });
    return {
      peer,
      agent,
      addresses: isIP(address.host) === 0 ? [] : [address.host],
      api: formatAddress(address),
    };
  });
  const recovery = newRecoveryKey();
  await foundCluster({
    ...present(first, 'a cluster has a peer'),
    others,
    recoveryKey: recovery.publicKey,
    nowMs: Date.now(),
    inviteSeconds: 0,
  });
  return recovery.text;
}
