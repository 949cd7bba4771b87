// The errors of a peer that cannot serve a request now, each with a hint.
// F1. A write that is refused with NO_LEADER, NO_QUORUM or BUSY was certainly not applied.

import type { StoreId } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { LevelNeed } from '../../model/command-level.ts';
import type { CommandBody } from '../../model/command.ts';
import { firstLevel } from '../../model/level.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import { freesSpace, neededFullDisks } from './full-disks.ts';
import type { Lifecycle } from './lifecycle.ts';
import { countQuorum } from './quorum.ts';
import { busy } from './writer.ts';

const removedReason = 'this peer was removed from the cluster: stop it, and ask another one';

/** Throws NO_LEADER while this peer's state differs from the others', or once it has given way to a takeover. */
export function assertReadable(life: Lifecycle): void {
  if (life.gaveWayTo !== undefined) throw noLeader(life);
  const differs = life.core?.refusesAll;
  if (differs !== undefined) throw differs;
}

/** Throws NO_LEADER while nothing can be done through this peer: it was removed, or its state differs. */
export function assertServing(life: Lifecycle): void {
  // A removed peer never learns of a new leader: it refuses requests at once instead of waiting for one.
  if (life.isRemoved) throw new OrionError('NO_LEADER', removedReason);
  assertReadable(life);
}

/** Throws LEVEL_TOO_LOW while the cluster is below the needed level, and names the peers that hold it back. */
export function assertLevel(
  { level, feature }: LevelNeed,
  cluster: Pick<ClusterView, 'level' | 'peers'>,
): void {
  const active = cluster.level?.active ?? firstLevel;
  if (active >= level) return;
  const behind = cluster.peers.filter((peer) => (peer.level ?? 0) < level).map(({ id }) => id);
  const hint =
    behind.length === 0
      ? 'the level rises when the upgrade is complete, so try again then'
      : `upgrade orion on ${behind.join(', ')}`;
  throw new OrionError(
    'LEVEL_TOO_LOW',
    `${feature} needs feature level ${level}, and the cluster is at ${active}: ${hint}.`,
  );
}

/** Throws NO_QUORUM while nothing can be committed, or while the states of the peers differ without a majority for one of them. */
export function assertWritable(life: Lifecycle, body: CommandBody, by: 'user' | 'controller'): void {
  const mayUseReserve =
    by === 'user' ? freesSpace(body) : body.kind === 'node.register' || life.core?.isFreeing === true; // F2 of full-disks.ts
  const why = mayUseReserve ? life.core?.stateCheck.refusesWrites : writeRefusal(life);
  if (why !== undefined) throw why;
}

/** Why the cluster cannot commit, as far as this peer knows. `isLed`: it had recent contact with a leader. */
export function quorumProblem(life: Lifecycle, isLed: boolean): string | undefined {
  if (life.isRemoved || life.gaveWayTo !== undefined) return undefined; // The cluster goes on without it.
  return (writeRefusal(life) ?? (isLed ? undefined : noLeader(life)))?.message;
}

const writeRefusal = (life: Lifecycle): OrionError | undefined =>
  life.core?.stateCheck.refusesWrites ??
  fullDisksError(life, 'free up space, such as with `orion stop`, `orion delete` or `orion volume forget`');

/** The error that explains why this peer knows of no leader. */
export function noLeader({ phase, core, links, alarms, self }: Lifecycle): OrionError {
  if ('reason' in phase) {
    return new OrionError('NO_LEADER', phase.reason);
  }
  if (core === undefined) return new OrionError('NO_LEADER', 'this peer is stopping: ask another one');
  const isReached = (storeId: StoreId): boolean =>
    storeId === self.storeId || links.identity(storeId) !== undefined;
  const { need, have, voters } = countQuorum(core.status.configuration, ({ storeId }) => isReached(storeId));
  if (have < need) {
    return new OrionError(
      'NO_QUORUM',
      `this peer reaches ${have} of ${voters} voters, and ${need} ${need === 1 ? 'is' : 'are'} needed: start the others, or fix the network. If they are dead, run \`orion cluster takeover\` on a surviving machine`,
    );
  }
  const lost = alarms
    .list()
    .filter(({ kind }) => kind === 'corruption')
    .map(({ peer }) => peer);
  const intact = countQuorum(
    core.status.configuration,
    ({ peerId, storeId }) => isReached(storeId) && !lost.includes(peerId),
  );
  if (intact.have < intact.need) {
    return new OrionError(
      'NO_QUORUM',
      `entries were lost from the disks of ${lost.join(', ')}, so they cannot vote, and there is no quorum without them: ` +
        'start the other peers, restore an intact disk, or accept possible data loss (orion cluster recover)',
    );
  }
  return new OrionError('NO_LEADER', 'no leader was found in time: an election is in progress, try again');
}

/**
 * The error for a request that this peer cannot accept now: full disks need a different fix than overload.
 */
export function tooBusy(life: Lifecycle): OrionError {
  return fullDisksError(life, 'free up space by hand') ?? busy();
}

function fullDisksError({ core, alarms, links, self }: Lifecycle, hint: string): OrionError | undefined {
  if (core === undefined) return undefined;
  const isReached = (storeId: StoreId): boolean =>
    storeId === self.storeId || links.identity(storeId) !== undefined;
  const names = neededFullDisks(core.status.configuration, alarms, isReached);
  if (names.length === 0) return undefined;
  const disks = names.length === 1 ? `disk of ${names[0]} is` : `disks of ${names.join(', ')} are`;
  return new OrionError('NO_QUORUM', `the ${disks} full: ${hint}`);
}

/** Why this peer cannot serve; empty if it can. `isLed`: it had recent contact with a leader. */
export function notReady(life: Lifecycle, isLed: boolean): readonly string[] {
  const { phase } = life;
  switch (phase.kind) {
    case 'founding':
    case 'foreign':
    case 'superseded':
      return [phase.reason];
    case 'stopped':
      return ['this peer is stopping'];
    case 'running': {
      const { refusesAll, snapshots } = phase.core;
      if (life.isRemoved) return [removedReason];
      if (refusesAll !== undefined) return [refusesAll.message];
      if (!isLed) return [noLeader(life).message];
      return phase.caughtUp ? [] : [catchingUp(snapshots.received)];
    }
    default:
      return unreachable(phase);
  }
}

const catchingUp = (chunks: number | undefined): string =>
  chunks === undefined
    ? 'this peer is still applying the entries that were committed when it restarted'
    : `this peer is receiving a snapshot: ${chunks} chunks so far`;
