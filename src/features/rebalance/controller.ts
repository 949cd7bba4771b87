// Begins each move of a rebalance once the one before is complete (schema.ts). It keeps nothing between two steps.

import { isOrionError, messageOf } from '../../lib/errors.ts';
import { queuedMoves } from '../../model/scheduling/rebalance.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import type { View } from '../../server/state/view.ts';
import { hasMoved } from '../../views/explain/move-progress.ts';

interface RebalanceOptions {
  readonly view: View;
  readonly propose: Propose;
  readonly onError: (error: unknown) => void;
}

export class RebalanceController extends LeaderLoop {
  readonly #options: RebalanceOptions;

  constructor(options: RebalanceOptions) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, propose } = this.#options;
    const [move] = queuedMoves(view.nodes.values());
    const node = move && view.nodes.get(move.from);
    if (move === undefined || node === undefined) return undefined;
    const step = { fence: { term }, node: move.from, resourceVersion: node.metadata.resourceVersion };
    const end = (error?: string): Promise<unknown> =>
      propose(term, { kind: 'rebalance.endMove', ...step, ...(error !== undefined && { error }) });
    const { assignment } = move;
    if (assignment === undefined)
      return async () => {
        const { result } = await propose(term, { kind: 'rebalance.beginMove', ...step });
        if (result.kind === 'refused' && result.code !== 'STALE') await end(result.message);
      };
    try {
      const isComplete = hasMoved(
        { ...move, assignment },
        [...view.services.values()],
        [...view.assignments.values()],
      );
      return isComplete ? () => end() : undefined;
    } catch (error) {
      if (!isOrionError(error, 'CONFLICT')) throw error;
      return () => end(messageOf(error));
    }
  }
}
