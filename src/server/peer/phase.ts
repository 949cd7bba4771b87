// The phases of a peer's life. lifecycle.ts moves it from one to another.

import type { Genesis } from '../../../raft/types.ts';
import { limits } from '../../lib/limits.ts';
import type { Core } from './core.ts';
import type { LeadershipTracker } from './leadership-tracker.ts';

export type Phase =
  | { readonly kind: 'founding'; readonly reason: string }
  | { readonly kind: 'foreign'; readonly reason: string }
  | Running
  /** The cluster has moved on: to a higher epoch, or beyond this old copy of the disk. */
  | { readonly kind: 'superseded'; readonly reason: string }
  | { readonly kind: 'stopped' };

export interface Running {
  readonly kind: 'running';
  readonly genesis: Genesis;
  readonly core: Core;
  /** A read barrier has passed: everything committed at the first contact with a leader is applied. */
  caughtUp: boolean;
}

/** Resolves once the peer has caught up, or `isCurrent` returns false. */
export async function catchUp(
  phase: Running,
  leadership: LeadershipTracker,
  isCurrent: () => boolean,
): Promise<void> {
  while (isCurrent() && !phase.caughtUp) {
    phase.caughtUp = (await phase.core.barriers.pass(limits.requestMs)) === 'passed';
    if (!phase.caughtUp) await leadership.changed(limits.leaderRetryMs);
  }
}
