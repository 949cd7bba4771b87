// The identity that a peer sends in every handshake, and the check that its disk belongs to its cluster.

import type { Genesis, Member } from '../../../../raft/types.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Core } from '../core.ts';
import type { PeerOptions } from '../peer-options.ts';
import type { PeerIdentity } from '../ports.ts';
import { isPristine } from './bootstrap.ts';

export function identityOf(
  { log, clusterName, founders, version, supportedLevel }: PeerOptions,
  now: {
    readonly self: Member;
    readonly genesis: Genesis | undefined;
    readonly core: Core | undefined;
  },
): PeerIdentity {
  const { self, genesis, core } = now;
  return {
    peerId: self.peerId,
    storeId: self.storeId,
    incarnation: log.identity.incarnation,
    runs: log.identity.runs,
    clusterName,
    founders: founders.map((founder) => `${founder.peerId}=${founder.raft}`).toSorted(),
    api: self.api,
    raft: self.raft,
    genesis,
    settled: !isPristine(core?.status),
    epoch: log.identity.epoch,
    version,
    level: supportedLevel,
  };
}

/**
 * Throws `CONFIG_INVALID` if the disk belongs to a cluster with another name: other peers would refuse it,
 * but a single peer would serve it.
 */
export function assertOwnDisk({ log, clusterName }: Pick<PeerOptions, 'log' | 'clusterName'>): void {
  const { genesis } = log.restored;
  if (genesis === undefined || genesis.name === clusterName) return;
  throw new OrionError(
    'CONFIG_INVALID',
    `This data directory belongs to the cluster "${genesis.name}", but the configuration is for "${clusterName}". ` +
      `Start the peer with a data directory of its own, or with the configuration of that cluster.`,
  );
}
