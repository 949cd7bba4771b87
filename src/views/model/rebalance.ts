// Starts and stops a rebalance in both UIs. The cluster makes the moves (src/features/rebalance/).

import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import type { Outcome } from './outcome.ts';
import { ask, askAfter, line, listed, write } from './questions.ts';
import { rebalanceNote } from './rebalance-progress.ts';
import { moveText, plural } from './wording.ts';
import type { World } from './world.ts';

export const stopRebalance = write(
  'stop the rebalance',
  (client) => client.stopRebalance(),
  () => 'the cluster completes the current move',
);

/** Shows the planned moves for confirmation. During a rebalance, offers to stop it. */
export function rebalance(world: World): Outcome {
  const note = rebalanceNote(world);
  if (note !== undefined) return ask('Stop the rebalance', [line(note)], [stopRebalance]);
  return askAfter(
    'Rebalance',
    'Planning the moves…',
    (client) => client.planRebalance(),
    ({ moves }) => confirmation(moves),
  );
}

function confirmation(moves: readonly PlannedMove[]): Outcome {
  if (moves.length === 0)
    return ask(
      'Rebalance',
      [
        line('The nodes are balanced: nothing has to move.', 'good'),
        line('For apps with volumes, run `orion rebalance --with-data`.', 'dim'),
      ],
      [],
    );
  const stopsApps = moves.some(({ app }) => app !== undefined);
  const lines = [
    line(`${plural(moves.length, 'replica')} will move${moves.length > 1 ? ', one at a time' : ''}:`),
    ...listed(moves.map((move) => line(`  ${moveText(move)}`))),
    line('Each replacement starts before the old replica stops.', 'dim'),
    ...(stopsApps ? [line('An app stops before it starts on its new node.', 'warn')] : []),
  ];
  const writes = [
    write(
      'rebalance',
      (client) => client.rebalance(moves),
      () => 'started',
    ),
  ];
  return { kind: 'ask', question: { title: 'Rebalance', lines, writes, isHarmless: true } };
}
