// The leader's loop that probes missing targets again, so that their alert ends when they are back. Other
// targets are left alone between their uses, which lets disks sleep.

import type { Clock } from '../../lib/clock.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { View } from '../../server/state/view.ts';
import { backupLimits } from './limits.ts';
import type { BackupTargets } from './targets.ts';

interface ReviewOptions {
  readonly view: View;
  readonly targets: Pick<BackupTargets, 'review'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly onError: (error: unknown) => void;
}

export class TargetReview extends LeaderLoop {
  readonly #options: ReviewOptions;
  /** Undefined while no target is missing. */
  #outage: { readonly sinceMs: number; lookedMs: number } | undefined;

  constructor(options: ReviewOptions) {
    super(options.onError);
    this.#options = options;
  }

  protected next(): (() => Promise<unknown>) | undefined {
    const { view, targets, clock } = this.#options;
    const missing = [...view.table('backupTarget').values()].filter(
      ({ status }) => (status.problem ?? status.failure ?? status.missingOn) !== undefined,
    );
    const nowMs = clock.monotonicMs();
    const outage = missing.length === 0 ? undefined : (this.#outage ?? { sinceMs: nowMs, lookedMs: nowMs });
    this.#outage = outage;
    if (outage === undefined) return undefined;
    const { min, max } = backupLimits.reviewMs;
    if (nowMs - outage.lookedMs < Math.min(Math.max((nowMs - outage.sinceMs) / 10, min), max))
      return undefined;
    return async () => {
      for (const { metadata } of missing) await this.attempt(() => targets.review(metadata.name));
      outage.lookedMs = clock.monotonicMs();
    };
  }
}
