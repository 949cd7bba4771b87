// The transfer of leadership before a leader stops, so that the cluster does not have to wait for an election.

import type { Clock } from '../../lib/clock.ts';
import type { Core } from './core.ts';
import type { LeadershipTracker } from './leadership-tracker.ts';
import { peerLimits } from './limits.ts';
import type { Links } from './links.ts';
import { countQuorum } from './quorum.ts';
import { transferTargetOf } from './transfer-target.ts';

/**
 * Resolves once another peer leads, this peer knows it, and the outcomes of its own proposals are known; at the latest after
 * `peerLimits.handOverMs`, and at once if the others have no quorum. After a transfer it waits for a moment more: followers that do not
 * know the new leader yet still send their writes here, and get a definite refusal.
 */
export async function handOver(parts: {
  readonly core: Core;
  readonly leadership: LeadershipTracker;
  readonly links: Links;
  readonly clock: Clock;
}): Promise<void> {
  const { core, leadership, links, clock } = parts;
  if (core.status.role !== 'leader') return;
  const deadlineMs = clock.monotonicMs() + peerLimits.handOverMs;
  let isAnswered = false;
  const target = transferTargetOf(core.status, {
    differs: core.stateCheck.foundToDiffer,
    nowMs: clock.monotonicMs(),
  });
  void core.transfers.request(target, peerLimits.handOverMs).then(() => {
    isAnswered = true;
  });
  const isDone = (): boolean =>
    isAnswered && core.status.leader !== undefined && core.proposals.pendingCount === 0;
  const isHopeless = (): boolean => {
    const { need, have } = countQuorum(
      core.status.configuration,
      ({ storeId }) => links.identity(storeId) !== undefined,
    );
    return have < need;
  };
  while (!isDone() && !isHopeless() && clock.monotonicMs() < deadlineMs) {
    await leadership.changed(peerLimits.handOverLookMs);
  }
  if (isDone()) await new Promise<void>((resolve) => void clock.after(peerLimits.handOverLingerMs, resolve));
}
