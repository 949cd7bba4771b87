// Admission: which peers may connect to this one, based on their handshake.
// A1. Peers of another cluster are refused. A store that is merely absent from the configuration is accepted,
//     because this peer may lag (§4.1).
// A2. A store that a committed configuration removed is refused.
// A3. A peer of this cluster in a lower epoch is refused: the cluster was recovered without it. A peer that
//     sees a higher epoch refuses all others.
// A4. A store is refused if its disk was rolled back to an older copy, which lacks votes and entries that it
//     promised since (disk-rollback.ts). A recovery voids earlier promises, so A3 comes first.
// A5. If two disks connect under the same peer name, the linked one stays, unless the other has a higher
//     role: voter, then learner, then non-member. Otherwise a second process with that name would keep
//     closing the links of the first.
// A6. A build that does not support the cluster's active level is refused: it could not apply the log
//     (src/model/level.ts). So is one below `oldestLevel`.
// A7. The founders of a new cluster must have the same level, since it begins at that level.

import type { RaftStatus } from '../../../../raft/status.ts';
import type { ClusterId, Configuration, Genesis, PeerId, StoreId } from '../../../../raft/types.ts';
import { oldestLevel, oldestRelease } from '../../../model/level.ts';
import { version } from '../../../model/version.ts';
import type { Core } from '../core.ts';
import type { Links } from '../links.ts';
import type { PeerOptions } from '../peer-options.ts';
import type { PeerIdentity } from '../ports.ts';
import { isPristine } from './bootstrap.ts';
import { diskRollbackReason, isRolledBack } from './disk-rollback.ts';
import type { SeenRuns } from './seen-runs.ts';

export interface AdmissionFacts {
  readonly clusterName: string;
  /** Undefined while this peer belongs to no cluster. */
  readonly clusterId: ClusterId | undefined;
  /** It may still replace its genesis (raft/genesis.ts, N3). */
  readonly pristine: boolean;
  readonly removed: readonly StoreId[];
  /** The epoch of this peer's disk. */
  readonly epoch: number;
  readonly seenRuns: Pick<SeenRuns, 'last'>;
  /** The active level, as far as this peer's state or genesis tells. */
  readonly level: number;
  readonly supportedLevel: number;
  /** The newest; undefined before genesis. */
  readonly configuration: Configuration | undefined;
  /** The store that is linked under a name. */
  readonly linked: (peerId: PeerId) => StoreId | undefined;
}

/** The facts about this peer that decide which others it admits. */
export function factsOf(
  {
    clusterName,
    log,
    seenRuns,
    supportedLevel,
  }: Pick<PeerOptions, 'clusterName' | 'log' | 'seenRuns' | 'supportedLevel'>,
  now: {
    readonly level: number;
    readonly genesis: Genesis | undefined;
    readonly core: Core | undefined;
    readonly links: Links;
  },
): AdmissionFacts {
  const { level, genesis, core, links } = now;
  return {
    clusterName,
    clusterId: genesis?.clusterId,
    pristine: isPristine(core?.status),
    removed: committedRemovals(core?.status),
    epoch: log.identity.epoch,
    seenRuns,
    level: Math.max(level, genesis?.level ?? level),
    supportedLevel,
    configuration: core?.status.configuration,
    linked: (peerId) => links.identities().find((one) => one.peerId === peerId)?.storeId,
  };
}

/** The stores that the configuration removed, as far as it is committed. */
export function committedRemovals(status: RaftStatus | undefined): readonly StoreId[] {
  if (status === undefined || status.configuration.index > status.commit) return [];
  return status.configuration.removed;
}

const formerly =
  'belongs to the cluster as it was before it was recovered; to bring it back, start it with an empty data directory and --join, and add it';

/** The reason that a peer gives to all others if its cluster was recovered without it. */
export const supersededReason = `this peer ${formerly}`;

/** The reason to refuse `identity`, or undefined. */
export function refusalOf(facts: AdmissionFacts, identity: PeerIdentity): string | undefined {
  if (identity.clusterName !== facts.clusterName) {
    return `it belongs to the cluster "${identity.clusterName}", this is "${facts.clusterName}"`;
  }
  if (facts.removed.includes(identity.storeId)) {
    return `REMOVED: ${identity.peerId} with this disk was removed from the cluster; to bring it back, start it with an empty data directory and --join, and add it`;
  }
  const theirs = identity.genesis?.clusterId;
  const isOwn = theirs !== undefined && theirs === facts.clusterId;
  if (isOwn && identity.epoch > facts.epoch) return supersededReason;
  if (isRolledBack(identity, facts.seenRuns.last(identity.storeId))) return diskRollbackReason;
  if (isOwn && identity.epoch < facts.epoch) return `EPOCH: ${identity.peerId} ${formerly}`;
  const linked = facts.linked(identity.peerId);
  if (linked !== undefined && linked !== identity.storeId && isLess(facts, identity.storeId, linked)) {
    return `${identity.peerId} is already connected with the disk that is a member: stop one of the two processes`;
  }
  const isForeign = facts.clusterId !== undefined && theirs !== undefined && facts.clusterId !== theirs;
  if (isForeign && !facts.pristine && identity.settled) {
    return `it belongs to another cluster of that name (${theirs}, here ${facts.clusterId})`;
  }
  if (identity.level < oldestLevel) return tooOldReason(identity);
  const level = (facts.clusterId ?? theirs) === undefined ? facts.supportedLevel : facts.level; // A7
  return identity.level < level ? levelReason(level, identity) : undefined;
}

const tooOldReason = ({ peerId, version: theirs }: PeerIdentity): string =>
  `LEVEL: ${peerId} runs orion ${theirs}, and orion ${version} runs only beside ${oldestRelease} or later: upgrade every peer to ${oldestRelease} first`;

/** Explains why a build that lacks the cluster's level is refused (A6). */
const levelReason = (level: number, { peerId, version, level: supported }: PeerIdentity): string =>
  `LEVEL: orion ${version} on ${peerId} supports levels up to ${supported}, and the cluster is at level ${level}: ` +
  'start it with the version of orion that the other peers run';

/** Whether the linked disk stays, because it is a member and the other one has no higher role (A5). */
function isLess({ configuration }: AdmissionFacts, storeId: StoreId, linked: StoreId): boolean {
  const weights = [linked, storeId].map((one) => {
    const isOf = (set: readonly { readonly storeId: StoreId }[] = []): boolean =>
      set.some((member) => member.storeId === one);
    if (isOf(configuration?.voters) || isOf(configuration?.outgoing)) return 2;
    return isOf(configuration?.learners) ? 1 : 0;
  });
  const [held = 0, offered = 0] = weights;
  return held > 0 && offered <= held;
}

/** Whether to admit an unknown peer: one of this cluster, or of the cluster that this peer waits to join. */
export function isWelcome(facts: AdmissionFacts, identity: PeerIdentity): boolean {
  const theirs = identity.genesis?.clusterId;
  return theirs !== undefined && (facts.clusterId === undefined || facts.clusterId === theirs);
}
