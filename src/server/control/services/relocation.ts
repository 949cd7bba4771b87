// Relocation: replicas leave nodes that their placement no longer permits, or that are being drained.
// M1. The replacement starts first, on another node. The replica that it replaces then counts as an old one,
//     and stops by the rules of rollouts (V3 in service-reconciler.ts).
// M2. As many replicas of a service move at a time as its rollout may replace. If the rollout allows no
//     surge, or must never run two copies, the replica stops first, once there is a node for its replacement.
//     Replicas that are missing for other reasons also count.
// M3. A replica stays while no node fits its replacement.
// M4. A replica that does not serve stops immediately, and starts elsewhere.
// M5. A move that a new revision has overtaken is completed, so that two copies do not keep running until the
//     rollout reaches them.
// M6. A replica that stops first, such as one with data, has its replacement prepared beforehand
//     (handover.ts).

import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { meetsPlacement } from '../../../model/scheduling/fit.ts';
import { isWitness } from '../../../model/scheduling/witness.ts';
import { boundNode, isBoundElsewhere, sharesData } from '../../../model/services/binding.ts';
import { isEnded, isReady, isServing } from '../../../model/services/replica.ts';
import { rolloutRules } from '../../../model/services/rollout-policy.ts';
import type { View } from '../../state/view.ts';
import { type ControlCommand, creation, stopping } from '../plan.ts';
import type { SchedulingPass } from '../scheduler/scheduler.ts';
import { heldCreation } from './handover.ts';
import { isSettled, type Obstacle, type Slot } from './slots.ts';

/**
 * Whether a replica has to leave its node. Never for a node that is not ready, whose state is unknown until
 * it returns or is declared down. A program that runs at most once stays where it started.
 */
export function isMisplaced(service: Service, current: Assignment, view: Pick<View, 'nodes'>): boolean {
  if (current.spec.workload.restart === 'never' || isEnded(current)) return false;
  if (service.spec.app !== undefined) return false; // app-reconciler.ts moves it
  const node = view.nodes.get(current.spec.node);
  if (node?.status.state !== 'ready') return false;
  // The move of its volume takes it along (src/features/volumes/control/evacuation.ts).
  const isDrained =
    node.spec.drain !== undefined && service.spec.everyNode !== true && service.status.volumes === undefined;
  // An update first starts it again where it ran.
  const isResuming = service.status.resumesOn?.includes(node.metadata.name) === true;
  return (
    (isDrained && !isResuming) ||
    !meetsPlacement(service.spec, node) ||
    isBoundElsewhere(service, current.spec)
  );
}

/** A relative clause that follows the node's name. */
export function reasonToLeave(service: Service, { spec }: Assignment, node: Node | undefined): string {
  if (isWitness(node)) return 'which is a witness';
  if (node?.spec.drain !== undefined) return 'which is drained';
  return isBoundElsewhere(service, spec) ? 'to which it is not bound' : 'which its placement does not permit';
}

/** Lists the misplaced replicas that do not serve and fit elsewhere, and so stop immediately (M4). */
export function idleOf({ service, misplaced, pass }: Omit<Relocating, 'view'>): readonly Assignment[] {
  return misplaced.filter(
    (one) => !isSettled(one) && pass.wouldPlace(service, one.spec.index, [one]).kind === 'placed',
  );
}

/**
 * M5: replicas of earlier revisions whose replacements serve. The fallback of a failed rollout replaces all before it,
 * and an overtaken one that serves next to it.
 */
export function replacedOf({ status }: Service, slots: readonly Slot[], view: View): readonly Assignment[] {
  const replaces = (one: Assignment, row: Assignment): boolean =>
    (one.metadata.name === row.spec.successor ||
      (one.spec.revision === status.fallback?.revision &&
        (one.spec.revision > row.spec.revision ||
          (one.spec.revision < row.spec.revision && isReady(row))))) &&
    isServing(one, view.nodes.get(one.spec.node));
  return slots.flatMap(({ old }) => old.filter((row) => old.some((one) => replaces(one, row))));
}

interface Relocating {
  readonly service: Service;
  /** Sorted by index. */
  readonly misplaced: readonly Assignment[];
  readonly view: View;
  readonly pass: SchedulingPass;
}

/** The next replicas to move. Nothing else of the service is in progress. */
export function relocate({ service, misplaced, view, pass }: Relocating): {
  readonly commands: readonly ControlCommand[];
  readonly obstacle: Obstacle | undefined;
} {
  const { strategy, surge, unavailable } = rolloutRules(service.spec);
  const hasData = misplaced.some((one) => sharesData(service, one));
  const startsFirst = strategy === 'rolling' && surge > 0 && !hasData; // M2
  const stopsSome = strategy === 'rolling' && !startsFirst;
  const most = startsFirst ? surge : Math.max(1, unavailable) - (stopsSome ? missingOf(service, view) : 0);
  const commands: ControlCommand[] = [];
  const staysBound = ({ spec }: Assignment): number => Number(boundNode(service, spec.index) === spec.node);
  for (const one of misplaced.toSorted((a, b) => staysBound(a) - staysBound(b)).slice(0, Math.max(0, most))) {
    const { index } = one.spec;
    const placement = startsFirst
      ? pass.place(service, index, [one])
      : pass.wouldPlace(service, index, [one]);
    if (placement.kind === 'unplaced') return { commands, obstacle: { index, ...placement } }; // M3
    const { node } = placement;
    const successor = startsFirst
      ? creation(service, index, node)
      : isSettled(one) && heldCreation(service, { index, node, old: [one] }, view); // M4, M6
    commands.push(
      successor ? { ...successor, replaces: one.metadata.name } : stopping(one, service, 'stop-first'),
    );
  }
  return { commands, obstacle: undefined };
}

/** The number of indexes without a ready replica on a ready node. */
function missingOf({ metadata, spec }: Service, view: View): number {
  const serving = view
    .assignmentsOfService(metadata.name)
    .filter((one) => isServing(one, view.nodes.get(one.spec.node)))
    .filter((one) => one.spec.index < spec.replicas);
  return spec.replicas - new Set(serving.map((one) => one.spec.index)).size;
}
