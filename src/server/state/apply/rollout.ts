// Rollouts in progress: users' requests for them, and the revert of a failed one.
// L1. A revert is a new revision, made in one entry. It adopts the replicas that still run exactly its spec,
//     without stopping or starting them. They must also run its image.
// L2. Of several such replicas with one index it adopts one, preferably a ready one (A1 of assignment.ts).
// L3. A pause and a promotion end with their rollout: the next revision starts without them.

import { unreachable } from '../../../lib/assert.ts';
import type { ApplyResult, RolloutAction } from '../../../model/command.ts';
import { firstLevel } from '../../../model/level.ts';
import type { Setback } from '../../../model/metadata.ts';
import { withFormerNetwork } from '../../../model/network/client-source.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import { gpuCountOf } from '../../../model/scheduling/gpus.ts';
import { revertOf } from '../../../model/services/progress.ts';
import { holdsSlot, isLive, isReady } from '../../../model/services/replica.ts';
import { isGood, revertTarget } from '../../../model/services/revert.ts';
import { rolloutRules } from '../../../model/services/rollout-policy.ts';
import { withConditions } from '../conditions.ts';
import { lastGoodOf } from '../last-good.ts';
import { isRevertBarred } from '../later-images.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { updateSupervision } from './assignment.ts';
import { settleRevision } from './hooks.ts';
import { pinFor, runsImageOf } from './image-pin.ts';
import { keepImageVolumes, runsWorkload } from './image-volumes.ts';
import { withCurrentModel } from './models.ts';
import { withCurrentNetworking } from './ports.ts';
import { beginRevision, currentOf, currentWorkload, withEarlierFiles } from './revision.ts';
import { keepStopped } from './stopping.ts';
import { storedImageFor } from './stored-images.ts';
import { type CommandOf, notFound, plannedService, refused, stale, unmetPrecondition } from './validate.ts';
import { withinWriters } from './writers.ts';

export function controlRollout(overlay: Overlay, command: CommandOf<'service.rollout'>): ApplyResult {
  const { name, action } = command;
  const service = overlay.get('service', name);
  if (service === undefined) return notFound('Service', name);
  const unmet = unmetPrecondition(command, service);
  if (unmet !== undefined) return unmet;
  const row = currentOf(overlay, service);
  if (row === undefined || row.result === 'complete') return refused('CONFLICT', ['no-rollout', name]);
  return action === 'abort' ? abort(overlay, service, row) : hold(overlay, service, action);
}

function hold(overlay: Overlay, service: Service, action: Exclude<RolloutAction, 'abort'>): ApplyResult {
  const { rollout } = service.status;
  const unchanged: ApplyResult = { kind: 'object', created: false, object: service };
  switch (action) {
    case 'pause':
      return rollout?.paused === true
        ? unchanged
        : updateRollout(overlay, service, { ...rollout, paused: true });
    case 'resume': {
      if (rollout?.paused !== true) return unchanged;
      const { paused: _paused, ...others } = rollout;
      return updateRollout(overlay, service, others);
    }
    case 'promote': {
      if (rolloutRules(service.spec).canary === undefined) {
        const { name } = service.metadata;
        return refused('CONFLICT', ['no-canary', name]);
      }
      return rollout?.promoted === true
        ? unchanged
        : updateRollout(overlay, service, { ...rollout, promoted: true });
    }
    default:
      return unreachable(action);
  }
}

function updateRollout(
  overlay: Overlay,
  service: Service,
  rollout: Omit<NonNullable<Service['status']['rollout']>, 'since'>,
): ApplyResult {
  const updated: Service = {
    ...service,
    status: { ...service.status, rollout: { ...rollout, since: overlay.time } },
  };
  overlay.put('service', updated);
  return { kind: 'object', created: false, object: updated };
}

function abort(overlay: Overlay, service: Service, row: RevisionRow): ApplyResult {
  const { name } = service.metadata;
  if (row.reverts !== undefined)
    return refused('CONFLICT', ['already-reverting', name, row.repeats ?? row.revision]);
  const target = targetOf(overlay, service);
  if (!('kind' in target)) return refused('CONFLICT', ['cannot-revert', name, target]);
  return revert(overlay, service, { target, why: { message: 'it was aborted by a user' } });
}

/** Promotes a canary that has been ready for long enough. */
export function promoteRollout(overlay: Overlay, command: CommandOf<'rollout.promote'>): ApplyResult {
  const service = plannedFor(overlay, command);
  if (service === undefined) return stale(`service "${command.service}" has changed`);
  return updateRollout(overlay, service, { ...service.status.rollout, promoted: true });
}

export function setFallback(overlay: Overlay, command: CommandOf<'rollout.fallback'>): ApplyResult {
  const service = plannedService(overlay, command);
  if (service === undefined) return stale(`service "${command.service}" has changed`);
  overlay.put('service', { ...service, status: withField(service.status, 'fallback', command.fallback) });
  if (command.fallback?.hasNewerData === true && service.status.rollout?.paused !== true)
    barRestarts(overlay, service);
  return { kind: 'done' };
}

/** Replicas whose data a later image has changed keep running after its rollout has failed, but must not start again. */
function barRestarts(overlay: Overlay, service: Service): void {
  const { name, uid } = service.metadata;
  const row = overlay.revisionsOf(name).findLast(isGood);
  const good = row?.hasLaterImage === true ? lastGoodOf(service, overlay) : undefined;
  if (row === undefined || good === undefined) return;
  for (const replica of overlay.assignmentsOfService(name)) {
    const { spec } = replica;
    if (spec.serviceUid === uid && spec.revision <= row.revision && good.hasNewerData(spec.index))
      overlay.put('assignment', { ...replica, spec: { ...spec, mustNotRestart: true } });
  }
}

export function revertRollout(overlay: Overlay, command: CommandOf<'rollout.revert'>): ApplyResult {
  const service = plannedFor(overlay, command);
  if (service === undefined) return stale(`service "${command.service}" has changed`);
  const target = targetOf(overlay, service);
  if (!('kind' in target) || target.revision !== command.target) {
    return stale(`the revisions of service "${command.service}" have changed`);
  }
  if (isRevertBarred(service, target, overlay)) return stale('a later image may have run on its data');
  return revert(overlay, service, { target, why: command });
}

/** Undefined if the rollout has changed or is complete. */
function plannedFor(
  overlay: Overlay,
  command: CommandOf<'rollout.promote'> | CommandOf<'rollout.revert'>,
): Service | undefined {
  const service = plannedService(overlay, command);
  return service !== undefined && currentOf(overlay, service)?.result !== 'complete' ? service : undefined;
}

function targetOf(overlay: Overlay, service: Service): RevisionRow | Reason {
  return revertTarget(service, overlay.revisionsOf(service.metadata.name), (table, name) => {
    const version = overlay.get(table, name)?.metadata.resourceVersion;
    return version === undefined ? undefined : Number(version);
  });
}

function revert(
  overlay: Overlay,
  service: Service,
  { target, why }: { readonly target: RevisionRow; readonly why: Setback },
): ApplyResult {
  const failed = currentOf(overlay, service);
  const withHookRun =
    failed === undefined
      ? service
      : settleRevision(overlay, service, { ...failed, result: 'failed', message: why.message });
  const reverts = service.status.revision;
  const revision = reverts + 1;
  const earlier = keepImageVolumes(overlay, service, {
    ...withCurrentNetworking(overlay, service, withEarlierFiles(service, target)),
    replicas: service.spec.replicas,
  });
  const before: Service = {
    ...withHookRun,
    metadata: { ...service.metadata, labels: target.labels },
    spec: keepStopped(
      withCurrentModel(overlay, service, withinWriters(overlay, service, earlier)),
      service.spec,
    ),
  };
  beginRevision(overlay, before, {
    revision,
    repeats: target.repeats ?? target.revision,
    reverts,
    level: target.level ?? firstLevel,
    commit: target.commit,
    image: target.image,
    pushed: target.pushed,
    kept: target.kept,
  });
  const begun = overlay.get('service', service.metadata.name) ?? before;
  const row = currentOf(overlay, begun);
  const updates = row === undefined ? [] : [revertOf(row, { isComplete: false, why })];
  const conditions = withConditions(begun.status.conditions, updates, overlay.time);
  const reverted: Service = { ...begun, status: { ...begun.status, conditions } };
  overlay.put('service', reverted);
  takeOver(overlay, reverted, target);
  updateSupervision(overlay, reverted);
  return { kind: 'object', created: false, object: reverted };
}

/** Lets a revert adopt the replicas that still run exactly its spec, one for each index (L1, L2). */
function takeOver(overlay: Overlay, service: Service, target: RevisionRow): void {
  const { metadata, spec, status } = service;
  const workload = currentWorkload(overlay, service);
  const chosen = new Map<number, readonly Assignment[]>();
  for (const row of overlay.assignmentsOfService(metadata.name)) {
    const { serviceUid, index } = row.spec;
    if (serviceUid !== metadata.uid || !isLive(row) || !holdsSlot(row)) continue;
    // The migration to level 6 has written the network into the revisions, but not into the replicas.
    const running = overlay.level < 6 ? row.spec.workload : withFormerNetwork(row.spec.workload);
    if (
      !runsWorkload({ ...row, spec: { ...row.spec, workload: running } }, workload) ||
      (row.spec.gpus?.length ?? 0) !== gpuCountOf(spec)
    )
      continue;
    const { storedImage } = storedImageFor(overlay, currentOf(overlay, service)?.pushed, row.spec.node);
    if (spec.image !== undefined && row.spec.storedImage?.config.digest !== storedImage?.config.digest)
      continue;
    const hasImage = row.spec.revision === target.revision || runsImageOf(currentOf(overlay, service), row);
    if (!hasImage) continue;
    const chain = chainOf(overlay, row);
    const other = chosen.get(index);
    if (other === undefined || (chain.some(isReady) && !other.some(isReady))) chosen.set(index, chain);
  }
  for (const row of [...chosen.values()].flat()) {
    const pin = pinFor(currentOf(overlay, service), row.spec.node);
    const { mustNotRestart: _mustNotRestart, ...adopted } = row.spec;
    overlay.put('assignment', { ...row, spec: { ...adopted, ...pin, revision: status.revision } });
  }
}

/**
 * `last` and the replicas that it replaces on other nodes (U1 of succession.ts), whose chain stays intact.
 */
function chainOf(overlay: Overlay, last: Assignment): readonly Assignment[] {
  const { replaces } = last.spec;
  const before = replaces === undefined ? undefined : overlay.get('assignment', replaces);
  return before === undefined ? [last] : [last, ...chainOf(overlay, before)];
}
