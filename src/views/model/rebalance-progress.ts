// The progress and the end of a rebalance, for both UIs.

import { queuedMoves, rebalanceEnds } from '../../model/scheduling/rebalance.ts';
import type { Change } from './messages.ts';
import { type Outcome, say } from './outcome.ts';
import { moveText } from './wording.ts';
import type { World } from './world.ts';

/** The progress, for a title line or a banner. Undefined unless a rebalance runs. */
export function rebalanceNote({ nodes }: World): string | undefined {
  const [move, ...later] = queuedMoves(nodes.values());
  return move && `rebalance: ${moveText(move)}${later.length > 0 ? `, then ${later.length} more` : ''}`;
}

/** Reports the end of a rebalance, if it is among `changes`. */
export function rebalanceEnd(changes: readonly Change[]): Outcome | undefined {
  for (const { type, object } of changes) {
    if (type === 'DELETED' || object.kind !== 'Event') continue;
    const { reason, message } = object.spec;
    if (reason === rebalanceEnds.done) return say(message, 'good');
    if (reason === rebalanceEnds.failed) return say(message, 'bad');
  }
  return undefined;
}
