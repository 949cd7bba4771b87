// Disk rollback detection: peers refuse a disk that was replaced by an older copy of itself, and that disk
// retires.
//
// Each run of a disk has a number, one higher than that of the previous run, and a random id. Both are
// durable, with the ids of the last few runs, before any other peer learns of the run. Each peer records the
// last run that it admitted of each store (seen-runs.ts). A disk has been rolled back if it presents a lower
// number than the recorded one, or another id for the recorded number. Other peers may rely on votes and
// acknowledgements of the recorded run, which this disk lacks.
//
// An intact disk is never refused. It keeps every run that another peer learned of, and each start adds one:
// a crash before a run is durable leaves a run that no peer knows, and a crash afterwards skips a number. If
// the id of a run is unknown (written by an older version, or more than `diskRunsMax` starts ago), only its
// number counts. A peer that was partitioned or lost its data has recorded fewer runs, and so refuses less.
// If two copies of one disk run at the same time, different peers may admit different copies, and then both
// are refused: each lacks promises that the other made.
//
// V1. A recorded run becomes durable shortly after the link is up, not before: a run that ends within that
//     moment may be forgotten.
// V2. A peer that learns of its own rollback closes all links permanently: its later starts must not be
//     mistaken for later runs of the original disk.
// V3. A recovery voids earlier promises: runs are compared within one epoch, and runs of a higher epoch are
//     later.

import type { ClusterId } from '../../../../raft/types.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { PeerOptions } from '../peer-options.ts';
import type { PeerIdentity } from '../ports.ts';
import type { SeenRun } from './seen-runs.ts';

/** Sent to the refused peer, which recognises it by `STALE` in any version. */
export const diskRollbackReason =
  'STALE: this disk has gone back in time (an old copy was put in place, or the cluster was recovered without it): start it with an empty data directory and --join, and add it with --replace';

/** Whether a disk lacks the run that this peer remembers of it. */
export function isRolledBack(
  { epoch, incarnation, runs }: Pick<PeerIdentity, 'epoch' | 'incarnation' | 'runs'>,
  last: SeenRun | undefined,
): boolean {
  if (last === undefined || epoch > last.epoch) return false; // V3
  if (epoch < last.epoch || incarnation < last.incarnation) return true;
  const own = runs[incarnation - last.incarnation] ?? '';
  return own !== '' && last.id !== '' && own !== last.id;
}

/**
 * Whether `reason`, a refusal that the transport reports, means that this peer's own disk was rolled back. It
 * must come from a peer `by` of the same cluster; a disk that belongs to no cluster yet accepts it from any
 * peer.
 */
export function reportsDiskRollback(
  clusterId: ClusterId | undefined,
  reason: string,
  by: PeerIdentity | undefined,
): boolean {
  const isOwn = clusterId === undefined || by?.genesis?.clusterId === clusterId;
  return by !== undefined && isOwn && reason.includes(': STALE: ');
}

/** Records the run of an admitted peer. A full disk is only logged: the next write includes this run. */
export async function noteRun(
  { seenRuns, logger }: Pick<PeerOptions, 'seenRuns' | 'logger'>,
  { storeId, epoch, incarnation, runs, peerId }: PeerIdentity,
): Promise<void> {
  try {
    await seenRuns.note(storeId, { epoch, incarnation, id: runs[0] ?? '' });
  } catch (error) {
    if (!(error instanceof OrionError) || error.code !== 'DISK_FULL') throw error;
    logger({ peer: peerId }, error.message);
  }
}

/** Waits for `writing`, durably marks this disk as rolled back, and closes all links permanently (V2). */
export async function retire(
  { log, transport }: Pick<PeerOptions, 'log' | 'transport'>,
  writing: Promise<void> | undefined,
): Promise<void> {
  await writing;
  if (!log.identity.retired) await log.retire();
  await transport.stop();
}
