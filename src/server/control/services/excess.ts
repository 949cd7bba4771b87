// The replicas that a service no longer asks for.
// Q1. After a scale-down, one surplus replica that serves stays for each remaining index that does not.
// Q2. It does not stay if that index needs its data, port or capacity.
// Q3. One on a silent or lost node keeps its row for as long, because the node may return with it
//     (src/server/state/apply/returning.ts).
// Q4. With `recreate`, one of an earlier revision is left to the rollout, which stops it once a new replica is prepared.

import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { isAskedFor } from '../../../model/scheduling/every-node.ts';
import { isRecreated, mustEndFirst } from '../../../model/services/recreate.ts';
import { isEnded, isHeld, isLive, isReady, isServing, isTrial } from '../../../model/services/replica.ts';
import type { Situation } from './rollout-steps.ts';
import type { Slot } from './slots.ts';
import { isSpent } from './trials.ts';

/** Whether the replica is on a silent or lost node, which may return with it (Q3). */
function mayReturn(one: Assignment, node: Node | undefined): boolean {
  const isAway = one.status.state === 'lost' || (isReady(one) && !isServing(one, node));
  return isAway && one.spec.held !== true && one.spec.workload.restart !== 'never';
}

/** Whether a `recreate` rollout is responsible for stopping the replica (Q4). */
const awaitsRollout = (service: Service, { spec }: Assignment): boolean =>
  isRecreated(service) && spec.revision !== service.status.revision;

/** The replicas to stop now: those beyond the desired ones, and held ones that a later revision has overtaken. Highest index first. */
export function excessOf({ service, slots, view, pass }: Omit<Situation, 'rollout'>): Assignment[] {
  const { revision } = service.status;
  const isOvertaken = (one: Assignment): boolean =>
    isTrial(one) ? isSpent(one, service, view) : isHeld(one) && one.spec.revision !== revision;
  const excess = view
    .assignmentsOfService(service.metadata.name)
    .filter(({ spec }) => spec.desired === 'running')
    .filter((one) => !isAskedFor(service, one.spec) || isOvertaken(one))
    .sort((a, b) => b.spec.index - a.spec.index);
  if (excess.length === 0 || service.spec.everyNode === true) return excess;
  const serves = (one: Assignment): boolean => isServing(one, view.nodes.get(one.spec.node));
  const unserved = slots.filter(
    ({ current, old }) =>
      !old.some(serves) && (current === undefined || !(serves(current) || isEnded(current))),
  );
  const blocks = (one: Assignment, { index, current }: Slot): boolean =>
    mustEndFirst(service, index, [one]).length > 0 ||
    (current === undefined &&
      pass.wouldPlace(service, index, []).kind === 'unplaced' &&
      pass.wouldPlace(service, index, [one]).kind === 'placed');
  const [first] = unserved;
  if (first === undefined) return excess;
  const useful = excess
    .filter((one) => serves(one) && one.spec.workload.restart !== 'never')
    .filter((one) => awaitsRollout(service, one) || !blocks(one, first)); // Q2, Q4
  const kept = new Set(useful.slice(-unserved.length)); // Q1
  return excess.filter((one) => !kept.has(one) && !mayReturn(one, view.nodes.get(one.spec.node)));
}

/** Q4. Adds the surplus replicas that stay to the old ones of the first slot whose new replica has yet to start. */
export function withSurplus(slots: readonly Slot[], situation: Situation): readonly Slot[] {
  const { service, view } = situation;
  const surplus = view
    .assignmentsOfService(service.metadata.name)
    .filter((one) => awaitsRollout(service, one) && isLive(one) && !isAskedFor(service, one.spec));
  const first = slots.find(({ current }) => current === undefined || isHeld(current));
  if (surplus.length === 0 || first === undefined) return slots;
  const excess = excessOf(situation);
  const old = [...first.old, ...surplus.filter((one) => !excess.includes(one))];
  return slots.with(slots.indexOf(first), { ...first, old });
}
