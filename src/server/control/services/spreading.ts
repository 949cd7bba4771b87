// Spreads the replicas of a service again after a node has returned. Pure: all that it needs is in the state, so the next leader
// continues.
// E1. A replica moves to a node that has been back for `spreadAfterMs`, from one that has at least two more, unless that unbalances
//     the values of `spreadBy`. So each move evens out the service, and none is undone.
// E2. A node that got a replica after that time keeps what it has: the scheduler or a user chose it over the returned node.
// E3. One replica of a service moves at a time, and only while all of them are ready. It stops once its successor is healthy (S2 of
//     rollout-steps.ts).
// E4. A successor that fails or is late is stopped. Its node is not tried again until it returns another time.
// E5. The condition `Spread` warns from the node's return on. It does not depend on sessions or the clock, so a new leader writes nothing.

import { groupBy } from '../../../lib/group-by.ts';
import type { ConditionUpdate } from '../../../model/conditions.ts';
import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { freeCapacityOf, misfit } from '../../../model/scheduling/fit.ts';
import { type SpreadReason, spreadType } from '../../../model/scheduling/spread.ts';
import { boundNode, sharesData } from '../../../model/services/binding.ts';
import { isRecreated } from '../../../model/services/recreate.ts';
import { isEnded, isLive, isReady } from '../../../model/services/replica.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { controlLimits } from '../limits.ts';
import { type ControlCommand, creation, stopping } from '../plan.ts';
import type { Situation } from './rollout-steps.ts';
import { currentOf, isSettled, type Slot } from './slots.ts';

interface Move {
  readonly replica: Assignment;
  /** The number of replicas on its node. */
  readonly sharing: number;
  readonly to: string;
  readonly returnedAt: string;
}

interface SpreadPlan {
  readonly commands: readonly ControlCommand[];
  /** Undefined if there is nothing to warn of. */
  readonly warning?: ConditionUpdate;
}

/** `isIdle`: the reconciler has no other plans for the service. */
export function planSpread(spreading: Situation, isIdle: boolean): SpreadPlan {
  const { service, slots, rollout, pass } = spreading;
  const moving = moveInProgress(slots);
  if (moving !== undefined) {
    const { index, node } = moving.replica.spec;
    return warn(
      'Pending',
      `replicas share ${node}; replica ${index} is moving to ${moving.successor.spec.node}`,
    );
  }
  const moves = possibleMoves(spreading);
  const untried = moves.filter((move) => !wasTried(move, slots));
  const first = untried[0] ?? moves[0];
  if (first === undefined) return { commands: [] };
  const { metadata, spec } = service;
  const { replica, sharing, to } = first;
  const fact = `${sharing} of ${slots.length} replicas share ${replica.spec.node}`;
  const stopsFirst = isRecreated(service) || rollout.rules.surge === 0;
  const command =
    stopsFirst || spec.placement.strategy !== 'spread' ? `restart ${metadata.name}` : 'rebalance';
  if (stopsFirst || spec.placement.rebalance === false)
    return warn('Manual', `${fact}, although ${to} is back: \`orion ${command}\` spreads them`);
  if (untried.length === 0)
    return warn(
      'MoveFailed',
      `${fact}, and a move to ${to} failed: see \`orion events\`, then spread them with \`orion ${command}\``,
    );
  const plan = warn(
    'Pending',
    `${fact}; they are spread once ${to} has been back for ${controlLimits.spreadAfterMs / 1_000} s`,
  );
  if (!isIdle || !isStable(spreading)) return plan;
  for (const move of untried) {
    const isDue = rollout.timeOf(move.returnedAt) + controlLimits.spreadAfterMs <= pass.wallMs;
    if (isDue && pass.tryPlaceOn(service, move.to)) return { ...plan, commands: [begin(service, move)] };
  }
  return plan;
}

/** E4: the command that gives up the move in progress, if it has failed. */
export function abandonSpread({ service, slots, rollout, pass }: Situation): ControlCommand | undefined {
  const moving = moveInProgress(slots);
  if (moving === undefined || !isReady(moving.replica) || isSettled(moving.successor)) return undefined;
  const { metadata, status } = moving.successor;
  const dueMs = Date.parse(status.progressAt ?? metadata.createdAt) + rollout.rules.deadlineSeconds * 1_000;
  const isLate = status.preparation !== 'progressing' && dueMs <= pass.wallMs;
  return isLate || hasFailed(moving.successor)
    ? stopping(moving.successor, service, 'not-serving')
    : undefined;
}

const warn = (reason: SpreadReason, message: string): SpreadPlan => ({
  commands: [],
  warning: { type: spreadType, status: 'False', reason, message },
});

const begin = (service: Service, { replica, to }: Move): ControlCommand => ({
  ...creation(service, replica.spec.index, to),
  replaces: replica.metadata.name,
  spreads: true,
});

function moveInProgress(
  slots: readonly Slot[],
): Readonly<Record<'replica' | 'successor', Assignment>> | undefined {
  for (const { current, old } of slots) {
    if (current?.spec.replaces === undefined) continue;
    const replica = old.find(({ metadata }) => metadata.name === current.spec.replaces);
    if (replica?.spec.spreadAttempts?.[current.spec.node] === current.metadata.createdAt)
      return { replica, successor: current };
  }
  return undefined;
}

/** E4. A move that succeeds removes its record with the old replica. */
const wasTried = ({ to, returnedAt }: Move, slots: readonly Slot[]): boolean =>
  slots.some(({ current }) => Date.parse(current?.spec.spreadAttempts?.[to] ?? '') >= Date.parse(returnedAt));

/** A replica moves only while all replicas of its service are ready (E3). */
const isStable = ({ slots, rollout, view }: Situation): boolean =>
  rollout.isOver &&
  slots.every(
    ({ current, old, isVacating }) =>
      current !== undefined &&
      isSettled(current) &&
      view.nodes.get(current.spec.node)?.status.state === 'ready' &&
      !old.some(isLive) &&
      !isVacating,
  );

const wantsSpread = ({ spec: { replicas, app, restart, placement } }: Service): boolean =>
  replicas > 1 &&
  app === undefined &&
  restart !== 'never' &&
  placement.strategy !== 'binpack' &&
  placement.plugin === undefined;

/** E1, E2: at most one move to each returned node, the best first. Includes those that are not due yet. */
function possibleMoves({ service, slots, view }: Situation): readonly Move[] {
  if (!wantsSpread(service)) return [];
  const replicas = currentOf(slots).filter((one) => !isEnded(one));
  const byNode = groupBy(replicas, ({ spec }) => spec.node);
  if (byNode.size === replicas.length) return [];
  const returned = [...view.nodes.values()].filter(({ status }) => status.returnedAt !== undefined);
  const hasData = (one: Assignment): boolean =>
    sharesData(service, one) || boundNode(service, one.spec.index) !== undefined;
  if (returned.length === 0 || replicas.some(hasData)) return [];

  const { spreadBy } = service.spec.placement;
  const valueOf = (node: string): string | undefined =>
    spreadBy && view.nodes.get(node)?.metadata.labels[spreadBy];
  const byValue = groupBy(replicas, ({ spec }) => valueOf(spec.node));
  const onNode = (node: string): number => byNode.get(node)?.length ?? 0;
  const inValue = (node: string): number => byValue.get(valueOf(node))?.length ?? 0;
  const emptiestFirst = (a: string, b: string): number =>
    inValue(a) - inValue(b) || onNode(a) - onNode(b) || (a < b ? -1 : 1);
  const sources = [...byNode].filter(([, own]) => own.length > 1).sort(([a], [b]) => emptiestFirst(b, a));

  const moveTo = (node: Node): readonly Move[] => {
    const to = node.metadata.name;
    const { returnedAt = '' } = node.status;
    const dueMs = Date.parse(returnedAt) + controlLimits.spreadAfterMs;
    const [, shared = []] =
      sources.find(
        ([from, own]) =>
          own.length >= onNode(to) + 2 &&
          (valueOf(from) === valueOf(to) || inValue(from) > inValue(to)) &&
          own.every(({ metadata }) => Date.parse(metadata.createdAt) < dueMs),
      ) ?? [];
    // A replica with the record of a failed move goes last, so that the record stays.
    const replica = shared.findLast(({ spec }) => spec.spreadAttempts === undefined) ?? shared[0];
    if (replica === undefined) return [];
    const fits = misfit(service, node, freeCapacityOf(node, view.assignmentsOfNode(to))) === undefined;
    return fits ? [{ replica, sharing: shared.length, to, returnedAt }] : [];
  };
  return returned.flatMap(moveTo).sort((a, b) => emptiestFirst(a.to, b.to));
}
