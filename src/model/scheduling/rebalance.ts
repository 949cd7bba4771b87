// The queue of a rebalance. Each node has the moves that leave it in `spec.moves`, so the next leader continues it. Loads without zod.

import type { Node } from '../objects.ts';

export type QueuedMove = NonNullable<Node['spec']['moves']>[number] & { readonly from: string };

export const rebalanceLevel = 6;

/** The reasons of the events with which a rebalance ends. */
export const rebalanceEnds = { done: 'Rebalanced', failed: 'RebalanceFailed' } as const;

/** In their order. Only the first may have begun. Empty unless a rebalance runs. */
export const queuedMoves = (nodes: Iterable<Node>): readonly QueuedMove[] =>
  [...nodes]
    .flatMap(({ metadata, spec }) =>
      (spec.moves ?? []).map((move) => Object.assign({ from: metadata.name }, move)),
    )
    .sort((a, b) => a.turn - b.turn);
