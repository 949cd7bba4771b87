// Keeps the queue of a rebalance, and begins its moves. The rules B1 to B3 are in schema.ts.

import type { ApplyResult } from '../../model/command.ts';
import type { Node } from '../../model/objects.ts';
import { type QueuedMove, queuedMoves, rebalanceEnds } from '../../model/scheduling/rebalance.ts';
import { isActiveReplica } from '../../model/services/replica.ts';
import { moveReplica } from '../../server/state/apply/assignment.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, refused, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import type { RebalanceCommand } from './schema.ts';

export const rebalanceState = {
  appliers: {
    'rebalance.start': start,
    'rebalance.stop': (overlay) => putQueue(overlay, []),
    'rebalance.beginMove': atFirstMove(beginMove),
    'rebalance.endMove': atFirstMove<CommandOf<'rebalance.endMove'>>((overlay, turn, { error }) =>
      endMove(overlay, turn, error),
    ),
  },
  roles: { 'rebalance.start': 'admin', 'rebalance.stop': 'admin' },
} satisfies FeatureState<RebalanceCommand>;

function start(overlay: Overlay, { moves }: CommandOf<'rebalance.start'>): ApplyResult {
  if (queuedMoves(overlay.nodes()).length > 0) return refused('CONFLICT', ['rebalance-running']);
  const unknown = moves
    .flatMap(({ from, to }) => [from, to])
    .find((name) => overlay.get('node', name) === undefined);
  if (unknown !== undefined) return notFound('Node', unknown);
  return putQueue(
    overlay,
    moves.map(({ service, index, from, to }, turn) => {
      const app = overlay.get('service', service)?.spec.app;
      return { turn, service, index, from, to, ...(app !== undefined && { app }) };
    }),
  );
}

function putQueue(overlay: Overlay, queue: readonly QueuedMove[]): ApplyResult {
  for (const node of overlay.nodes()) {
    const moves = queue.flatMap(({ from, ...move }) => (from === node.metadata.name ? move : []));
    if (moves.length > 0 || node.spec.moves !== undefined)
      overlay.put('node', { ...node, spec: withField(node.spec, 'moves', moves) });
  }
  return { kind: 'done' };
}

interface Turn {
  /** The node that `move` leaves. */
  readonly node: Node;
  readonly move: QueuedMove;
  readonly later: readonly QueuedMove[];
}

function atFirstMove<Command extends CommandOf<'rebalance.beginMove' | 'rebalance.endMove'>>(
  apply: (overlay: Overlay, turn: Turn, command: Command) => ApplyResult,
): (overlay: Overlay, command: Command) => ApplyResult {
  return (overlay, command) => {
    const [move, ...later] = queuedMoves(overlay.nodes());
    const node = overlay.get('node', command.node);
    return move?.from === command.node && node?.metadata.resourceVersion === command.resourceVersion
      ? apply(overlay, { node, move, later }, command)
      : stale('the rebalance has changed');
  };
}

function beginMove(overlay: Overlay, turn: Turn): ApplyResult {
  const { service, index, from, to } = turn.move;
  const replica = overlay
    .assignmentsOfService(service)
    .find((one) => isActiveReplica(one) && one.spec.index === index && one.spec.node === from);
  if (replica === undefined) return endMove(overlay, turn, undefined); // B1
  const result = moveReplica(overlay, { kind: 'service.move', name: service, index, node: to });
  if (result.kind === 'refused') return result;
  return putQueue(overlay, [{ ...turn.move, assignment: replica.metadata.name }, ...turn.later]);
}

function endMove(overlay: Overlay, { node, later }: Turn, error: string | undefined): ApplyResult {
  if (error === undefined && later.length > 0) return putQueue(overlay, later);
  const { name, uid } = node.metadata;
  const end =
    error === undefined
      ? ({ type: 'Normal', reason: rebalanceEnds.done, message: 'the rebalance is complete' } as const)
      : ({
          type: 'Warning',
          reason: rebalanceEnds.failed,
          message: `the rebalance has stopped: ${error}`,
        } as const);
  recordEvent(overlay, { regarding: { kind: 'Node', name, uid }, ...end, source: 'scheduler' }); // B3
  return putQueue(overlay, []); // B2
}
