// Assignments: placed and stopped by the controllers, observed by agents.
// A1. A slot (service uid, revision, index) is held by at most one live assignment. The one that it replaces
//     may run next to it (succession.ts).
// A2. The observed status comes only from an agent's reports; a report older than the last is ignored.
// A3. An assignment that was asked to stop stays, with its ports and capacity, until its end is reported.
//     A crash does not count as that end: its agent may have restarted it before it received
//     the stop.
// A4. A lost assignment returns only when its node registers (node.ts); until then its reports are ignored.
// A5. Changed health checks and a changed `onIsolation` apply to the replicas of the current revision,
//     without a restart.
// A6. An assignment records whether it is ready, and since when by the leader's clock.
// A7. A replica is preempted only by a service of higher priority.
// A8. No replica of a service with `recreate` starts while another one still stands in for it, or one of
//     another revision remains.
// A9. A bound replica is placed only on its node, and starts only after the last one with
//     its data has exited. A held replica may be placed before that: A8 and A9 then apply to its release.
// A10. A replica of an app is placed only on the node of the app, and is moved and preempted only with all others
//      (app.ts).
// A11. No replica starts while an operation of its volume suspends it (src/model/volumes/operations.ts).
// A12. A replica runs the current revision, or the last good one (../last-good.ts).
// A13. A trial never starts, so it needs no slot, and A8 to A10 do not apply to it (src/model/services/trials.ts).
// A14. No replica starts while a predecessor on another node may still run on its lease (src/model/services/leases.ts).

import { assert } from '../../../lib/assert.ts';
import type { ApplyResult, NewReplica } from '../../../model/command.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import {
  type App,
  appOf,
  effectivePriority,
  movedByUser,
  obstacleInApp,
  pinsOf,
  runsOnce,
} from '../../../model/scheduling/app.ts';
import { isAskedFor } from '../../../model/scheduling/every-node.ts';
import { misfit, misfitWhileHeld, freeCapacityOf } from '../../../model/scheduling/fit.ts';
import { assignGpus, gpuCountOf } from '../../../model/scheduling/gpus.ts';
import { boundNode, isBoundElsewhere } from '../../../model/services/binding.ts';
import { withCurrentFiles } from '../../../model/services/mounted-files.ts';
import {
  formerWriter,
  lacksCapacity,
  mustEndFirst,
  predecessorsOf,
  runsAlone,
} from '../../../model/services/recreate.ts';
import { holdsSlot, isHeld, isLive, isTrial, priorityOf } from '../../../model/services/replica.ts';
import { trialsOn } from '../../../model/services/trials.ts';
import { leasedBy } from '../../../model/services/written-data.ts';
import { suspendingVolume } from '../../../model/volumes/operations.ts';
import { lastGoodOf } from '../last-good.ts';
import { awaitedLease } from '../lease-successors.ts';
import type { Overlay } from '../overlay.ts';
import { Privileges } from '../privileged.ts';
import { trialFor, versionToStart } from '../trials.ts';
import { evictApp, moveApp, obstacleToPlace } from './app.ts';
import { askToStop } from './assignment-stop.ts';
import { knownDataFor } from './binding.ts';
import { builtVariants } from './built-images.ts';
import { recordEvent } from './event.ts';
import { pinForNew } from './image-pin.ts';
import { asksForVolumesOn } from './image-volumes.ts';
import { mountRulesFor } from './privileges.ts';
import { currentOf, currentWorkload } from './revision.ts';
import { keepFor } from './rollout-keep.ts';
import { storedImageFor } from './stored-images.ts';
import { succeed } from './succession.ts';
import { type CommandOf, notFound, plannedService, refused, stale, unmetPrecondition } from './validate.ts';

export function createAssignment(overlay: Overlay, command: CommandOf<'assignment.create'>): ApplyResult {
  const planned = plannedService(overlay, command);
  const service = planned && versionFor(overlay, planned, command);
  if (planned === undefined || service === undefined)
    return stale(`service "${command.service}" has changed`);
  if (command.trial !== undefined) return createTrial(overlay, service, command);
  const obstacle = obstacleToSlot(overlay, service, command) ?? obstacleOnNode(overlay, service, command);
  if (obstacle !== undefined) return stale(obstacle);
  markObserved(overlay, planned);
  if (command.spreads === true) recordSpreadAttempt(overlay, command);
  return { kind: 'object', created: true, object: placeReplica(overlay, service, command) };
}

/** Places a replica that only prepares its node, and so needs no slot (A13). */
function createTrial(overlay: Overlay, service: Service, trial: NewReplica): ApplyResult {
  const isOpen =
    overlay.get('node', trial.node)?.status.state === 'ready' &&
    suspendingVolume(service, overlay) === undefined;
  const others = trialsOn(trial.node, overlay.assignmentsOfService(service.metadata.name));
  if (!isOpen || others.some(({ spec }) => spec.index === trial.index))
    return stale(`node "${trial.node}" needs no trial`);
  return { kind: 'object', created: true, object: placeReplica(overlay, service, trial) };
}

/** `service` at the revision that `replica` runs. Undefined if that revision must not start (A12). */
function versionFor(
  overlay: Overlay,
  service: Service,
  { index, fallback }: NewReplica,
): Service | undefined {
  if (fallback === undefined) return service;
  const good = lastGoodOf(service, overlay);
  return good?.service.status.revision === fallback && !good.hasNewerData(index) ? good.service : undefined;
}

/**
 * Skips replicas that do not fit: the scheduler underestimates the size of settings, and would plan a refused
 * batch again.
 */
export function createAssignments(
  overlay: Overlay,
  command: CommandOf<'assignment.createSome'>,
): ApplyResult {
  const service = plannedService(overlay, command);
  if (service === undefined) return stale(`service "${command.service}" has changed`);
  const { replicas } = command;
  assert(new Set(replicas.map(({ index }) => index)).size === replicas.length, 'each index comes once'); // A1
  let isAnyPlaced = false;
  // All slots first: once a replica is written, each lookup copies the rows of the service.
  for (const replica of replicas.filter((one) => obstacleToSlot(overlay, service, one) === undefined)) {
    if (obstacleOnNode(overlay, service, replica) !== undefined) continue;
    placeReplica(overlay, service, replica);
    isAnyPlaced = true;
  }
  if (!isAnyPlaced) return stale('no replica has a free slot and room on its node');
  markObserved(overlay, service);
  return { kind: 'done' };
}

function recordSpreadAttempt(overlay: Overlay, { node, replaces = '' }: NewReplica): void {
  const moving = overlay.get('assignment', replaces);
  if (moving === undefined) return;
  const spreadAttempts = { ...moving.spec.spreadAttempts, [node]: overlay.time };
  overlay.put('assignment', { ...moving, spec: { ...moving.spec, spreadAttempts } });
}

function markObserved(overlay: Overlay, service: Service): void {
  const { metadata, status } = service;
  overlay.put('service', { ...service, status: { ...status, observedGeneration: metadata.generation } });
}

export function placeReplica(
  overlay: Overlay,
  service: Service,
  { index, node, replaces, held, trial }: NewReplica,
): Assignment {
  const { metadata, spec, status } = service;
  const assignment: Assignment = {
    kind: 'Assignment',
    metadata: overlay.metadata({
      name: `${metadata.name.slice(0, 40)}-${index}-${overlay.index.toString(36)}`,
      labels: {},
    }),
    spec: {
      service: metadata.name,
      serviceUid: metadata.uid,
      revision: status.revision,
      index,
      node,
      desired: 'running',
      workload: withCurrentFiles(service, currentWorkload(overlay, service)),
      ...pinForNew(overlay, service, currentOf(overlay, service), node),
      ...storedImageFor(
        overlay,
        currentOf(overlay, service)?.pushed ?? builtVariants(overlay, service),
        node,
      ),
      ...supervisionOf(spec),
      ...(spec.hooks?.beforeStart !== undefined && { hooks: { beforeStart: spec.hooks.beforeStart } }),
      ...(replaces !== undefined && { replaces }),
      ...(held === true ? { held } : gpusFor(overlay, node, spec)),
      ...knownDataFor(service, { index, node }),
      ...(trial === undefined ? asksForVolumesOn(overlay, service, node) : { trial }),
      ...mountRulesFor(overlay, service),
      ...(trial === undefined && keepFor(overlay, service, node)),
      fence: overlay.nextFence(),
    },
    status: { state: 'pending', sequence: 0, ports: {}, restarts: 0 },
  };
  overlay.put('assignment', assignment);
  succeed(overlay, assignment);
  return assignment;
}

export function releaseAssignment(overlay: Overlay, command: CommandOf<'assignment.release'>): ApplyResult {
  const service = plannedService(overlay, command);
  const assignment = overlay.get('assignment', command.assignmentId);
  if (service === undefined || assignment === undefined || !isHeld(assignment) || !isLive(assignment)) {
    return stale(`assignment "${command.assignmentId}" has changed`);
  }
  const { held: _held, ...spec } = assignment.spec;
  const [first] = predecessorsOf(service, assignment, overlay.assignmentsOfService(spec.service));
  if (first !== undefined) return stale(['must-end-first', first.metadata.name]);
  const node = overlay.get('node', spec.node);
  if (node === undefined || lacksCapacity(service, node, overlay.assignmentsOfNode(spec.node))) {
    return stale(`it does not fit node "${spec.node}"`);
  }
  if (isBoundElsewhere(service, spec)) return stale('it is bound to another node');
  if (suspendingVolume(service, overlay) !== undefined) return stale('its volume has an operation'); // A11
  const lease = obstacleFromLease(overlay, service, spec.node);
  if (lease !== undefined) return stale(lease);
  overlay.put('assignment', {
    ...assignment,
    spec: { ...spec, ...gpusFor(overlay, spec.node, service.spec) },
    status: { ...assignment.status, progressAt: overlay.time },
  });
  return { kind: 'done' };
}

function gpusFor(overlay: Overlay, name: string, spec: Service['spec']): Pick<Assignment['spec'], 'gpus'> {
  const node = overlay.get('node', name);
  if (gpuCountOf(spec) === 0 || node === undefined) return {};
  return assignGpus(freeCapacityOf(node, overlay.assignmentsOfNode(name)).gpus, spec);
}

/**
 * A user's request, under the same rules as a controller's plan, except that it does not mark the spec as
 * observed.
 */
export function moveReplica(
  overlay: Overlay,
  { name, index, node, ...preconditions }: CommandOf<'service.move'>,
): ApplyResult {
  const service = overlay.get('service', name);
  if (service === undefined) return notFound('Service', name);
  const unmet = unmetPrecondition(preconditions, service);
  if (unmet !== undefined) return unmet;
  const { app } = service.spec;
  if (app !== undefined) {
    const obstacle = requestMove(overlay, appOf(app, overlay), node); // A10
    return obstacle === undefined
      ? { kind: 'object', created: false, object: overlay.get('service', name) ?? service }
      : refused('CONFLICT', ['app-not-moved', app, obstacle]);
  }
  const moving = slotHolder(overlay, slotOf(service, index));
  if (moving?.spec.node === node) return { kind: 'object', created: false, object: service };
  const replica = { index, node, replaces: moving?.metadata.name };
  const obstacle = obstacleToMove(service, moving) ?? obstacleToSlot(overlay, service, replica);
  const reason = obstacle ?? obstacleOnNode(overlay, service, replica);
  if (reason !== undefined) return refused('CONFLICT', ['replica-not-moved', name, index, reason]);
  placeReplica(overlay, service, replica);
  return { kind: 'object', created: false, object: service };
}

/** Places the first trial, and the app's reconciler does the rest. An app with nothing to prepare moves at once. */
function requestMove(overlay: Overlay, app: App, node: string): Reason | undefined {
  const to = { name: node, reason: movedByUser };
  const obstacle = obstacleToPlace(overlay, app, to);
  if (obstacle !== undefined) return obstacle;
  for (const member of pinsOf(app).length === 0 ? app.members : []) {
    const trial = trialFor(member, { node, leaving: app.replicas }, overlay);
    if (trial === undefined) continue;
    for (const earlier of app.replicas.filter(isTrial)) overlay.delete(earlier);
    placeReplica(overlay, versionToStart(member, overlay), { ...trial, trial: 'requested' });
    return undefined;
  }
  return moveApp(overlay, app, to);
}

function obstacleToMove(service: Service, moving: Assignment | undefined): Reason | undefined {
  if (moving === undefined) return ['replica-not-running'];
  return service.spec.restart === 'never' || runsAlone(service) ? ['replica-runs-alone'] : undefined;
}

function obstacleToSlot(overlay: Overlay, service: Service, replica: NewReplica): Reason | undefined {
  const { name } = service.metadata;
  const { index, replaces } = replica;
  if (!isAskedFor(service, replica)) return ['no-such-replica', name];
  const holder = slotHolder(overlay, slotOf(service, index))?.metadata.name; // A1
  if (holder !== replaces) {
    return holder === undefined ? ['slot-left', replaces ?? '', index] : ['slot-taken', holder, index];
  }
  if (isBoundElsewhere(service, replica)) return ['bound-elsewhere', boundNode(service, index) ?? '']; // A9
  if (replica.held === true) return undefined;
  const [first] = mustEndFirst(service, index, overlay.assignmentsOfService(name)); // A8, A9
  return first && ['must-end-first', first.metadata.name];
}

function obstacleOnNode(
  overlay: Overlay,
  service: Service,
  { node: name, held }: NewReplica,
): Reason | undefined {
  const node = overlay.get('node', name);
  if (node === undefined) return ['node-gone', name];
  const free = freeCapacityOf(node, overlay.assignmentsOfNode(name));
  const reason = held === true ? misfitWhileHeld(service, node, free) : misfit(service, node, free);
  if (reason !== undefined) return ['misfit', name, ['detail', reason.explain(1, service)]];
  return obstacleFromOthers(overlay, service, name);
}

/** A9 to A11, A14: the operations, and replicas of other services and jobs, that keep one of `service` from starting on `node`. */
export function obstacleFromOthers(overlay: Overlay, service: Service, node: string): Reason | undefined {
  const { app, mounts, volumes } = service.spec;
  const hasShare = overlay.level >= 6 && leasedBy(service.spec).length > 0;
  if ((app ?? mounts ?? volumes) === undefined && !hasShare) return undefined;
  const busy = suspendingVolume(service, overlay); // A11
  if (busy !== undefined) return ['volume-suspends', busy.metadata.name, busy.status.operation?.kind ?? ''];
  const writer = formerWriter(
    service,
    hasShare ? overlay.all('assignment') : overlay.assignmentsOfNode(node),
    (name) => overlay.get('service', name),
  );
  if (writer !== undefined) return ['must-end-first', writer.metadata.name];
  const obstacle = app && obstacleInApp(appOf(app, overlay), node);
  return obstacle === undefined ? obstacleFromLease(overlay, service, node) : ['detail', obstacle];
}

/** Refuses a start while a predecessor may still run (A14). */
function obstacleFromLease(overlay: Overlay, service: Service, node: string): Reason | undefined {
  const lease = awaitedLease(service, node, overlay);
  return lease === undefined ? undefined : ['detail', `it waits for ${lease}`];
}

interface SlotKey {
  readonly service: string;
  readonly serviceUid: string;
  readonly index: number;
  readonly revision?: number;
}

const slotOf = ({ metadata, status }: Service, index: number): SlotKey => ({
  service: metadata.name,
  serviceUid: metadata.uid,
  index,
  revision: status.revision,
});

/** The live assignment of a slot. Without `revision`, any revision matches. */
export function slotHolder(overlay: Overlay, slot: SlotKey): Assignment | undefined {
  return overlay
    .assignmentsOfService(slot.service)
    .find(
      (assignment) =>
        isLive(assignment) &&
        holdsSlot(assignment) &&
        assignment.spec.serviceUid === slot.serviceUid &&
        assignment.spec.index === slot.index &&
        (slot.revision === undefined || assignment.spec.revision === slot.revision),
    );
}

export function stopAssignment(overlay: Overlay, command: CommandOf<'assignment.stop'>): ApplyResult {
  const assignment = overlay.get('assignment', command.assignmentId);
  if (assignment?.metadata.resourceVersion !== command.resourceVersion) {
    return stale(`assignment "${command.assignmentId}" has changed`);
  }
  const service = overlay.get('service', assignment.spec.service);
  if ((service?.metadata.generation ?? 0) !== command.generation) {
    return stale(`service "${assignment.spec.service}" has changed`);
  }
  askToStop(overlay, assignment, command.cause);
  return { kind: 'done' };
}

/** Stops a replica, or its whole app, for a service of higher priority (A7). */
export function preemptAssignment(overlay: Overlay, command: CommandOf<'assignment.preempt'>): ApplyResult {
  const assignment = overlay.get('assignment', command.assignmentId);
  if (assignment?.metadata.resourceVersion !== command.resourceVersion) {
    return stale(`assignment "${command.assignmentId}" has changed`);
  }
  const { service: name, serviceUid, index, node } = assignment.spec;
  const preemptor = overlay.get('service', command.service);
  if (preemptor?.metadata.generation !== command.generation) {
    return stale(`service "${command.service}" has changed`);
  }
  const priority = priorityOf(preemptor);
  const victim = overlay.get('service', name);
  if (priority <= effectivePriority(victim, overlay)) {
    return stale(`service "${name}" has as high a priority`);
  }
  if (!new Privileges(overlay).mayPreempt(preemptor, victim)) return stale(`service "${name}" is privileged`);
  const app = victim?.spec.app === undefined ? undefined : appOf(victim.spec.app, overlay);
  if (app?.replicas.some(runsOnce) === true)
    return stale(`app "${app.name}" has a replica that runs only once`);
  recordEvent(overlay, {
    regarding: { kind: 'Service', name, uid: serviceUid },
    type: 'Warning',
    reason: 'Preempted',
    message: `${app === undefined ? `replica ${index}` : `the app ${app.name}`} on ${node} made room for ${command.service}, whose priority is ${priority}`,
    source: 'scheduler',
  });
  if (app === undefined) askToStop(overlay, assignment, 'preempted');
  else evictApp(overlay, app); // A10
  return { kind: 'done' };
}

/** What agents need in addition to the workload. */
const supervisionOf = ({
  health,
  onIsolation,
}: Service['spec']): Pick<Assignment['spec'], 'health' | 'onIsolation'> => ({
  ...(health !== undefined && { health }),
  ...(onIsolation !== undefined && { onIsolation }),
});

/** A5. `service` must be the row that was just written. */
export function updateSupervision(overlay: Overlay, { metadata, spec, status }: Service): void {
  for (const assignment of overlay.assignmentsOfService(metadata.name)) {
    const { health: _health, onIsolation: _onIsolation, ...rest } = assignment.spec;
    if (rest.serviceUid !== metadata.uid || rest.revision !== status.revision) continue;
    overlay.put('assignment', { ...assignment, spec: { ...rest, ...supervisionOf(spec) } });
  }
}
