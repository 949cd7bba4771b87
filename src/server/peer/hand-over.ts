// The transfer of leadership before a leader stops, so that the cluster does not have to wait for an election.

import type { Clock } from '../../lib/clock.ts';
import { sleep } from '../../lib/until.ts';
import type { Core } from './core.ts';
import type { LeadershipTracker } from './leadership-tracker.ts';
import { peerLimits } from './limits.ts';
import type { Links } from './links.ts';
import { countQuorum } from './quorum.ts';
import { transferTargetOf } from './transfer-target.ts';

/**
 * Resolves once this peer knows the new leader and the outcomes of its own proposals; at the latest after
 * `peerLimits.handOverMs`, and immediately if the others have no quorum. After a transfer it lingers briefly,
 * so that followers that still forward writes here get a definite rejection.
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
  let isSettled = false;
  const target = transferTargetOf(core.status, {
    differs: core.stateCheck.foundToDiffer,
    nowMs: clock.monotonicMs(),
  });
  void core.transfers.request(target, peerLimits.handOverMs).then(() => {
    isSettled = true;
  });
  const isDone = (): boolean =>
    isSettled && core.status.leader !== undefined && core.proposals.pendingCount === 0;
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
  if (isDone()) await sleep(peerLimits.handOverLingerMs, { clock });
}
