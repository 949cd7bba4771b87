// Service commands other than manifests: scale, undo, restart, delete, and the controllers' updates.

import { appNameOf } from '../../../model/apps.ts';
import type { ApplyResult } from '../../../model/command.ts';
import { verdictUnder } from '../../../model/holds/admission.ts';
import { holdOfService } from '../../../model/holds/hold.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { isExternalModel } from '../../../model/services/models.ts';
import { undoTarget } from '../../../model/services/undo-target.ts';
import { withConditions } from '../conditions.ts';
import type { Overlay } from '../overlay.ts';
import { refusedApp } from './app.ts';
import { askToStop } from './assignment-stop.ts';
import { leaveData } from './binding.ts';
import { keepImageVolumes } from './image-volumes.ts';
import { maybeStartJobs } from './job-stop.ts';
import { leaveUpdates } from './left-updates.ts';
import { withCurrentModel } from './models.ts';
import { pinForUndo } from './moved-tags.ts';
import { outcomeWith } from './outcome.ts';
import { portIssues, withCurrentNetworking } from './ports.ts';
import { restartDependents } from './restart-with.ts';
import {
  beginRevision,
  currentOf,
  dropRevisions,
  syncCurrentRevision,
  recordRolloutResult,
  repeatRevision,
  withEarlierFiles,
  withStopMark,
} from './revision.ts';
import { keepScale } from './scaling.ts';
import { keepStopped } from './stopping.ts';
import { maybeEndResumption } from './suspension.ts';
import { useIssues } from './uses.ts';
import { type CommandOf, notFound, plannedService, refused, stale, unmetPrecondition } from './validate.ts';
import { refusedSharing, refusedWriters } from './writers.ts';

export function scaleService(overlay: Overlay, command: CommandOf<'service.scale'>): ApplyResult {
  const service = overlay.get('service', command.name);
  if (service === undefined) return notFound('Service', command.name);
  const unmet = unmetPrecondition(command, service);
  if (unmet !== undefined) return unmet;
  if (service.spec.scale !== undefined) return refused('CONFLICT', ['service-autoscales', command.name]);
  if (service.spec.everyNode === true) return refused('CONFLICT', ['service-on-every-node', command.name]);
  if (isExternalModel(service.spec)) return refused('CONFLICT', ['model-external', command.name]);
  if (command.replicas > 1 && servicePorts(service.spec).some(({ count }) => count !== undefined))
    return refused('CONFLICT', ['service-publishes-range', command.name]);
  const scaled: Service = { ...service, spec: { ...service.spec, replicas: command.replicas } };
  overlay.put('service', scaled);
  syncCurrentRevision(overlay, scaled);
  const refusal = refusedWriters(overlay) ?? refusedSharing(overlay, service, command.replicas);
  return refusal ?? { kind: 'object', created: false, object: scaled };
}

/** Begins a new revision with the workload of an earlier one. The replica count is unchanged. */
export function undoService(overlay: Overlay, command: CommandOf<'service.undo'>): ApplyResult {
  const service = overlay.get('service', command.name);
  if (service === undefined) return notFound('Service', command.name);
  const unmet = unmetPrecondition(command, service);
  if (unmet !== undefined) return unmet;
  const target = undoTarget(overlay.revisionsOf(command.name), command.revision);
  if (target === undefined) return noSuchRevision(overlay, command);
  const { revision } = service.status;
  if (target.revision === revision) return refused('CONFLICT', ['revision-current', command.name, revision]);
  const spec = specOfUndo(overlay, service, target);
  if ('kind' in spec) return spec;
  const undone: Service = { ...service, metadata: { ...service.metadata, labels: target.labels }, spec };
  const repeats = target.repeats ?? target.revision;
  beginRevision(overlay, undone, {
    revision: revision + 1,
    repeats,
    image: pinForUndo(overlay, target),
    pushed: target.pushed,
    kept: target.kept,
    commit: target.commit,
  });
  const refusal = refusedApp(overlay, spec.app) ?? refusedWriters(overlay);
  return refusal ?? { kind: 'object', created: false, object: undone };
}

/** The spec with which `service` would run `target` again, or the refusal. It writes nothing. */
export function specOfUndo(
  overlay: Overlay,
  service: Service,
  target: Pick<RevisionRow, 'revision' | 'spec' | 'overridesImageSignal' | 'followed'>,
): ServiceSpec | ApplyResult {
  const { everyNode: _everyNode, ...earlier } = withCurrentNetworking(
    overlay,
    service,
    withEarlierFiles(service, target),
  );
  const { everyNode, scale } = service.spec;
  // Nothing would wake a sleeping service that returns to a revision without `scale`.
  const replicas = Math.max(
    service.spec.replicas,
    scale !== undefined && earlier.scale === undefined ? 1 : 0,
  );
  const kept = keepScale({
    ...withCurrentModel(overlay, service, { ...earlier, replicas }),
    ...(everyNode !== undefined && !isExternalModel(earlier) && { everyNode }),
  });
  const spec = keepImageVolumes(overlay, service, withStopMark(keepStopped(kept, service.spec), target));
  const issues = useIssues(overlay)(spec);
  if (issues.length > 0) return refused('INVALID', ['revision-unusable', target.revision], issues);
  const conflicts = portIssues(outcomeWith(overlay, service.metadata.name, spec));
  if (conflicts.length > 0) return refused('INVALID', ['revision-port-taken', target.revision], conflicts);
  return spec;
}

function noSuchRevision(overlay: Overlay, { name, revision }: CommandOf<'service.undo'>): ApplyResult {
  if (revision === undefined) return refused('CONFLICT', ['no-earlier-revision', name]);
  const kept = overlay.revisionsOf(name).map((row: RevisionRow) => row.revision);
  return refused('NOT_FOUND', ['revision-not-kept', name, revision, ...kept]);
}

/** The same spec in a new revision: every replica is replaced, as in any rollout. */
export function restartService(overlay: Overlay, command: CommandOf<'service.restart'>): ApplyResult {
  const service = overlay.get('service', command.name);
  if (service === undefined) return notFound('Service', command.name);
  const unmet = unmetPrecondition(command, service);
  if (unmet !== undefined) return unmet;
  if (service.spec.stopped === true) return refused('CONFLICT', ['service-stopped', command.name]);
  if (verdictUnder(holdOfService(service), 'restart') === 'refuse')
    return refused('CONFLICT', ['update-running', appNameOf(service)]);
  if (command.pull === true && service.spec.dockerfile !== undefined)
    return refused('CONFLICT', ['image-not-pulled', command.name]);
  if (command.pull === true && service.spec.image === undefined)
    return refused('CONFLICT', ['no-image-to-pull', command.name]);
  repeatRevision(overlay, service, command.pull);
  return { kind: 'object', created: false, object: service };
}

export function deleteService(overlay: Overlay, command: CommandOf<'service.delete'>): ApplyResult {
  const service = overlay.get('service', command.name);
  if (service === undefined) return notFound('Service', command.name);
  const unmet = unmetPrecondition(command, service);
  if (unmet !== undefined) return unmet;
  leaveUpdates(overlay, appNameOf(service));
  removeService(overlay, service);
  return { kind: 'deleted' };
}

/** Deletes the service and asks its replicas to stop. Their rows are deleted as their exits are reported. */
export function removeService(overlay: Overlay, service: Service): void {
  for (const assignment of overlay.assignmentsOfService(service.metadata.name))
    askToStop(overlay, assignment, 'deleted');
  leaveData(overlay, service);
  const isAppRunning = (): boolean =>
    overlay.services().some((one) => appNameOf(one) === appNameOf(service) && one.spec.stopped !== true);
  if (service.spec.stopped === true && isAppRunning()) maybeStartJobs(overlay, service);
  overlay.delete(service);
  dropRevisions(overlay, service);
}

/** Also sets `observedGeneration` to the generation that the conditions describe. */
export function setServiceConditions(
  overlay: Overlay,
  command: CommandOf<'service.conditions'>,
): ApplyResult {
  const service = plannedService(overlay, command);
  if (service === undefined) return stale(`service "${command.service}" has changed`);
  const conditions = withConditions(service.status.conditions, command.conditions, overlay.time);
  const observed: Service = {
    ...service,
    status: { ...service.status, conditions, observedGeneration: command.generation },
  };
  overlay.put('service', observed);
  const isComplete = (): boolean => currentOf(overlay, observed)?.result === 'complete';
  const wasComplete = isComplete();
  recordRolloutResult(overlay, observed);
  if (!wasComplete && isComplete()) restartDependents(overlay, observed);
  maybeEndResumption(overlay, observed);
  return { kind: 'done' };
}
