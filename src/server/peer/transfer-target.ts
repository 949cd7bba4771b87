// The target of a leadership transfer if the user names none. The core would choose by itself, but does not know whose state differs.
// Such a peer refuses to take over (raft/own-disk.ts, Y6), so that the transfer would fail.

import { raftDefaults } from '../../../raft/config.ts';
import type { RaftStatus } from '../../../raft/status.ts';
import type { StoreId } from '../../../raft/types.ts';

/**
 * The most up-to-date voter among those that responded recently and whose state does not differ. Undefined if
 * the core may choose, or if there is no such voter.
 */
export function transferTargetOf(
  { configuration, leader, progress }: Pick<RaftStatus, 'configuration' | 'leader' | 'progress'>,
  { differs, nowMs }: { readonly differs: (storeId: StoreId) => boolean; readonly nowMs: number },
): StoreId | undefined {
  const others = configuration.voters.map(({ storeId }) => storeId).filter((storeId) => storeId !== leader);
  if (!others.some(differs)) return undefined;
  const sinceMs = nowMs - raftDefaults.electionMinMs;
  const fit = others.filter((storeId) => {
    const of = progress.get(storeId);
    return !differs(storeId) && of?.kind === 'replicate' && (of.lastHeardMs ?? 0) >= sinceMs;
  });
  const matchOf = (storeId: StoreId): number => progress.get(storeId)?.match ?? 0;
  return fit.toSorted((a, b) => matchOf(b) - matchOf(a))[0];
}
