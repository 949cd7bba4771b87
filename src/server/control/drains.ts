// Node drains: their progress, blockers and deadlines. The service reconciler moves the replicas
// (relocation.ts), and the operation controller moves the volumes with their users (src/features/volumes/).
// Pure: the node's row holds the whole state of its drain, so a new leader continues it.
// D1. A node is drained when it has no volume and no copy that another node could take, and runs nothing but replicas of services
//     with `everyNode`. After the deadline, copies do not count. The shared address has left it, if another node can hold that.
// D2. After the deadline the remaining replicas are asked to stop, in one entry. Those that an update has restarted follow when it has ended.
// D3. The Drained condition is written only when its content changes: a waiting drain writes nothing.
// D4. A drain is `Blocked` if it needs a user or its deadline, and `Waiting` if only holds and programs that run once have yet to end.
// D5. A node that is to become a witness waits for the successor of every copy and mirror, whatever the deadline.

import type { ConditionUpdate } from '../../model/conditions.ts';
import { type Action, blockingHold } from '../../model/holds/admission.ts';
import { scopeOfVolumes } from '../../model/holds/scope.ts';
import { hasYetToLeave, sharedAddressIn } from '../../model/network/shared-address.ts';
import type { Assignment, Node, Service, Volume } from '../../model/objects.ts';
import { appOf, canStartAgain, runsOnce } from '../../model/scheduling/app.ts';
import { blockedReason, drainedType, drainMessageOf } from '../../model/scheduling/node.ts';
import { boundNode, unbindHint } from '../../model/services/binding.ts';
import { progressingType } from '../../model/services/progress.ts';
import { isLive, isReserving, isTrial } from '../../model/services/replica.ts';
import { hasFailed } from '../../model/services/rollout.ts';
import { isFailedTrial, trialFailure } from '../../model/services/trials.ts';
import { usersAsApp, usersOf } from '../../model/volumes/operations.ts';
import { hasRoleIn } from '../state/apply/witness.ts';
import { lastGoodOf } from '../state/last-good.ts';
import { rowsOf } from '../state/rows.ts';
import type { View } from '../state/view.ts';
import type { DrainCommand } from './plan.ts';
import { waitText } from './scheduler/app-placement.ts';
import type { SchedulingPass } from './scheduler/scheduler.ts';
import { trialsOf } from './services/trials.ts';

/** Obstacles that a node's condition lists; the rest are only counted. */
const obstaclesShownMax = 5;

/** Volumes that move together. */
export type Moving = readonly [Volume, ...Volume[]];

/** What a drain asks about the volumes of its node. */
export interface Evacuation {
  groupsOn(node: Node, view: View): readonly Moving[];
  obstacleToEvacuation(volumes: Moving, source: Node, view: View): string | undefined;
  copiesToHandOver(node: Node, view: View): readonly string[];
}

interface Draining {
  readonly evacuation: Evacuation;
  readonly view: View;
  /** Created on demand: most drains have nothing new to report. */
  readonly pass: () => SchedulingPass;
  /** Milliseconds since 1970. */
  readonly wallMs: number;
}

/** The next command for a draining node; undefined if there is nothing to do, or the node is not draining. */
export function stepOfDrain(node: Node, draining: Draining): DrainCommand | undefined {
  const { drain } = node.spec;
  if (drain === undefined) return undefined;
  const { name, resourceVersion } = node.metadata;
  const { view, evacuation } = draining;
  const stays = ({ spec }: Assignment): boolean => view.services.get(spec.service)?.spec.everyNode === true;
  const left = view.assignmentsOfNode(name).filter((one) => isReserving(one) && !stays(one)); // D1
  const isOver = drain.deadline !== undefined && Date.parse(drain.deadline) <= draining.wallMs;
  const isDue = (one: Assignment): boolean =>
    isLive(one) && one.spec.evicted !== true && !awaitsHold([one.spec.service], 'evict', view);
  if (isOver && left.some(isDue)) {
    return { kind: 'node.evict', node: name, cause: 'deadline' }; // D2
  }
  const copies = (): readonly string[] => {
    if (drain.forWitness !== true) return isOver ? [] : evacuation.copiesToHandOver(node, view);
    const held = [...view.table('volume').values()].filter((volume) => hasRoleIn(volume, name)); // D5
    return held.map(({ metadata }) => metadata.name);
  };
  const condition = conditionOf(left, copies(), node, draining);
  const existing = node.status.conditions.find(({ type }) => type === drainedType);
  if (existing?.status === condition.status && existing.message === condition.message) return undefined; // D3
  return { kind: 'node.drained', node: name, resourceVersion, condition };
}

/** Whether `action` waits for the update of one of these services. */
const awaitsHold = (names: readonly string[], action: Action, view: View): boolean =>
  blockingHold(action, { services: names.flatMap((name) => view.services.get(name) ?? []), volumes: [] }) !==
  undefined;

function conditionOf(
  left: readonly Assignment[],
  copies: readonly string[],
  node: Node,
  draining: Draining,
): ConditionUpdate {
  const type = drainedType;
  const { view, evacuation } = draining;
  const groups = evacuation.groupsOn(node, view);
  const volumes = groups.flat();
  if (left.length + volumes.length === 0) {
    const address = sharedAddressIn(view);
    if (address !== undefined && hasYetToLeave(address, node.metadata.name))
      return { type, status: 'False', reason: 'Moving', message: 'the shared address is moving' };
    if (copies.length === 0) return { type, status: 'True', reason: 'Empty', message: 'no replica is left' };
    const names = copies.slice(0, obstaclesShownMax).join(', ');
    const message = `its copy of ${names} waits for another holder: \`orion get volumes\` shows problems`;
    return { type, status: 'False', reason: 'Moving', message };
  }
  const rows = rowsOf(view);
  const users = new Set(usersOf(volumes, rows).map(({ metadata }) => metadata.name));
  const obstacles = [
    ...groups.flatMap((group) => {
      const obstacle = evacuation.obstacleToEvacuation(group, node, view);
      const isPassing =
        usersAsApp(group, rows).replicas.some(runsOnce) ||
        blockingHold('drain', scopeOfVolumes(group, rows)) !== undefined;
      return obstacle === undefined
        ? []
        : { text: `volume ${group[0].metadata.name}: ${obstacle}`, isPassing };
    }),
    ...left.flatMap((one) => {
      const { service, index, workload } = one.spec;
      const obstacle = users.has(service) ? undefined : obstacleTo(one, node, draining);
      if (obstacle === undefined) return [];
      const replicas = workload.app === undefined ? [one] : appOf(workload.app, view).replicas;
      return {
        text: `${service} ${index}: ${obstacle}`,
        isPassing: replicas.some(runsOnce) || awaitsHold([service], 'drain', view),
      };
    }),
  ];
  const more = obstacles.length - obstaclesShownMax;
  const parts = [
    leftText({ replica: left.length, volume: volumes.length }),
    ...obstacles.slice(0, obstaclesShownMax).map(({ text }) => text),
    ...(more > 0 ? [`${more} more wait, too`] : []),
  ];
  const isBlocked = obstacles.some(({ isPassing }) => !isPassing); // D4
  const reason = isBlocked ? blockedReason : obstacles.length > 0 ? 'Waiting' : 'Moving';
  return { type, status: 'False', reason, message: drainMessageOf(parts) };
}

/** Such as `2 replicas and 1 volume are left`. */
function leftText(counts: Readonly<Record<'replica' | 'volume', number>>): string {
  const parts = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([noun, count]) => `${count} ${noun}${count === 1 ? '' : 's'}`);
  return `${parts.join(' and ')} ${counts.replica + counts.volume === 1 ? 'is' : 'are'} left`;
}

/** Why a replica does not move; undefined while it is moving or queued. */
export function obstacleTo(
  assignment: Assignment,
  node: Node,
  { view, pass }: Pick<Draining, 'view' | 'pass'>,
): string | undefined {
  const { spec } = assignment;
  if (!isLive(assignment) || spec.evicted === true) return undefined; // already stopping
  if (spec.workload.restart === 'never') return 'it runs only once, and the drain waits for its end';
  const service = view.services.get(spec.service);
  if (service === undefined) return undefined;
  const { app } = service.spec;
  if (app !== undefined) {
    const decision = pass().decisionOn(app);
    return decision.kind === 'wait' && !decision.isProvisional
      ? waitText(app, decision.explanation)
      : undefined;
  }
  if (boundNode(service, spec.index) === spec.node)
    return `its data is on this node: ${unbindHint(service, node)}`;
  const fallsBack = spec.revision !== service.status.revision && canStartAgain(service, spec.revision);
  const version = (fallsBack ? lastGoodOf(service, rowsOf(view))?.service : undefined) ?? service;
  const { revision, conditions } = version.status;
  const trials = trialsOf(service, spec.index, view);
  if (trials[0] !== undefined && trials.every(isFailedTrial)) return trialFailure(trials[0]);
  const successor = view
    .assignmentsOfService(spec.service)
    .filter((one) => !isTrial(one))
    .find((one) => one.spec.index === spec.index && one.spec.revision === revision && one !== assignment);
  if (successor !== undefined) {
    if (!hasFailed(successor)) return undefined;
    const { reason = 'it does not run' } = successor.status;
    return `its replacement on ${successor.spec.node} failed: ${reason}`;
  }
  const progressing = conditions.find(({ type }) => type === progressingType);
  if (spec.revision !== revision && progressing?.status === 'False') {
    return `the rollout of revision ${revision} has failed`;
  }
  const isHeldBack = progressing?.reason === 'Paused' || progressing?.reason === 'Canary';
  if (spec.revision !== revision && isHeldBack) return progressing.message;
  const placement = pass().wouldPlace(version, spec.index, [assignment]);
  if (placement.kind === 'placed' || placement.isProvisional) return undefined;
  const labels = labelsNowhereElse(version, node, view);
  return labels.length > 0
    ? `no other node has the label${labels.length > 1 ? 's' : ''} ${labels.join(' ')}`
    : `no other node takes it: ${placement.explanation}`;
}

function labelsNowhereElse(service: Service, node: Node, view: View): readonly string[] {
  const others = [...view.nodes.values()].filter((one) => one.metadata.name !== node.metadata.name);
  return Object.entries(service.spec.placement.labels)
    .filter(([key, value]) => others.every(({ metadata }) => metadata.labels[key] !== value))
    .map(([key, value]) => `${key}=${value}`);
}
