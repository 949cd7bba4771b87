// Applies the commands that begin, advance, commit and abort a move, a restore or an import. A route or a
// drain begins one, and control/operation-controller.ts proposes the other steps. Each step checks its
// conditions again, since the state may have changed after the proposal. See X1 to X6 of
// src/model/volumes/operations.ts.

import { agentSupports } from '../../model/capabilities.ts';
import type { ApplyResult } from '../../model/command.ts';
import { obstacleInHolds } from '../../model/holds/admission.ts';
import { type Hold, holdsOn } from '../../model/holds/hold.ts';
import { scopeOfVolumes } from '../../model/holds/scope.ts';
import { restoreAttemptNumber } from '../../model/holds/undo-restores.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { holdsSlot, isEnded, isHeld } from '../../model/services/replica.ts';
import { obstacleToBegin } from '../../model/volumes/beginning.ts';
import { groupOf, groupsOf } from '../../model/volumes/groups.ts';
import { afterRestore } from '../../model/volumes/losses.ts';
import { currentMirrorOf } from '../../model/volumes/mirrors.ts';
import type { OperationStep } from '../../model/volumes/operation-commands.ts';
import {
  convertedAppOf,
  type OperationIntent,
  obstacleToOperation,
  preparesTarget,
  replicasToEnd,
  usersAsApp,
  usersOf,
} from '../../model/volumes/operations.ts';
import { isRefillable } from '../../model/volumes/returning.ts';
import type {
  DataSource,
  Origin,
  Original,
  VolumeOperation,
  VolumeResult,
} from '../../model/volumes/status-schema.ts';
import { versionChangesOf } from '../../model/volumes/version-changes.ts';
import { placeReplica } from '../../server/state/apply/assignment.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { preemptUpdates } from '../../server/state/apply/preemption.ts';
import { withdrawn } from '../../server/state/apply/succession.ts';
import { resumeApp, suspendApp } from '../../server/state/apply/suspension.ts';
import { type CommandOf, notFound, refused, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { protectApps } from '../../server/state/protect-app.ts';
import { trialFor, versionToStart } from '../../server/state/trials.ts';
import { withField } from '../../server/state/with-field.ts';
import { showPaths, mountConvertedVolumes } from './apply-conversion.ts';
import { startEmpty, volumesToEmpty } from './apply-emptying.ts';
import { commitEpoch, mirrorOriginOf } from './apply-epoch.ts';
import { planOtherVersion, withOtherVersion } from './apply-other-version.ts';
import { withRoleOfSource } from './apply-protection.ts';
import { withOtherData } from './apply-stages.ts';
import { withResult } from './apply-tasks.ts';
import {
  changeVersion,
  obstacleToPlannedVersion,
  obstacleToVersion,
  planVersionChanges,
} from './apply-version.ts';
import { volumeLimits } from './limits.ts';

/** An operation in the state, with all its volumes. */
type ActiveOperation = OperationIntent & VolumeOperation;

type Begin = CommandOf<'volume.begin'>;

export const operationAppliers = {
  'volume.begin': beginOperation,
  'volume.convert': beginConversion,
  'volume.showPaths': showPaths,
  'volume.evacuate': evacuate,
  'volume.stop': inStep(['preparing'], stopUsers),
  'volume.finish': inStep(['stopping'], finish),
  'volume.commit': inStep<CommandOf<'volume.commit'>>(['stopping', 'finishing'], commit),
  'volume.abort': inStep<CommandOf<'volume.abort'>>(
    ['preparing', 'stopping', 'finishing'],
    (overlay, running, { error }) => abort(overlay, running, error),
  ),
};

const participles = { move: 'moved', restore: 'restored', import: 'imported' } as const;

function beginOperation(overlay: Overlay, command: Begin): ApplyResult {
  const { id, name, to, operation: kind } = command;
  const sources = command.operation === 'move' ? {} : command.sources;
  const filled = Object.entries(sources).map(([one, source]) =>
    volumeToFill(overlay, one, source, 'isOfEarlier' in command),
  );
  const volume = overlay.get('volume', name);
  if (volume === undefined) return notFound('Volume', name);
  if (overlay.volumes().length > volumeLimits.volumesMax)
    return refused('CONFLICT', ['too-many-volumes-to-fill', volumeLimits.volumesMax]);
  if (kind === 'move' && volume.status.node === to) {
    putResult(overlay, volume, { id, kind });
    return { kind: 'done' };
  }
  const outage = outageFields(command);
  const intent = { kind, to, volumes: kind === 'move' ? movedWith(volume, overlay) : filled, ...outage };
  const scope = scopeOfVolumes(intent.volumes, overlay);
  const undo = undoBehind(overlay, intent.volumes, id);
  const changes = (command.operation === 'move' ? undefined : command.version) ?? [];
  const obstacle = obstacleToBegin(intent, overlay, undo?.id) ?? obstacleToVersion(overlay, changes);
  if (obstacle !== undefined)
    return refused('CONFLICT', ['operation-blocked', name, kind, ['detail', obstacle]]);
  preemptUpdates(
    overlay,
    kind === 'move' ? 'move' : 'restore',
    scope,
    `the ${kind} of the volume ${name} has begun`,
  );
  const result = begin(overlay, intent, { id, ...outage }, sources);
  planVersionChanges(overlay, name, changes);
  if (command.operation === 'restore' && command.otherVersion !== undefined)
    planOtherVersion(overlay, id, command.otherVersion);
  return result;
}

function outageFields(command: Begin): Pick<VolumeOperation, 'isOwnerOutdated' | 'emptied'> {
  if (command.operation === 'move') return {};
  const { isOwnerOutdated, emptied } = command;
  return { ...(isOwnerOutdated && { isOwnerOutdated }), ...(emptied && { emptied }) };
}

function beginConversion(
  overlay: Overlay,
  { id, app, to, volumes, protects }: CommandOf<'volume.convert'>,
): ApplyResult {
  const blocked = (obstacle: string): ApplyResult =>
    refused('CONFLICT', ['conversion-blocked', app, ['detail', obstacle]]);
  const filled: Volume[] = [];
  for (const { volume: name, disk, ...original } of volumes) {
    const volume = onDisk(overlay, overlay.get('volume', name) ?? createVolume(overlay, name), disk);
    const { phase, operation: other } = volume.status;
    if (other !== undefined)
      return blocked(`the ${other.kind} of the volume ${name} has not ended: wait for it`);
    if (phase === 'ready' && !isRefillable(volume)) return blocked(`the volume ${name} has data already`); // N3 of conversion.ts
    if ((volume.metadata.owner ?? app) !== app) return blocked(`the volume ${name} belongs to another app`);
    const work = { conversion: { app, ...original }, ...(protects && { protects }) };
    const operation = { id, kind: 'import', to, step: 'preparing', since: overlay.time, ...work } as const;
    putOperation(overlay, volume, operation);
    filled.push({ ...volume, status: { ...volume.status, operation } });
  }
  if (overlay.volumes().length > volumeLimits.volumesMax)
    return refused('CONFLICT', ['too-many-volumes-to-fill', volumeLimits.volumesMax]);
  const node = overlay.get('node', to);
  if (node !== undefined && !agentSupports(node, 'level4')) return blocked(`the agent of ${to} is too old`);
  const obstacle = obstacleToBegin({ kind: 'import', to, volumes: filled }, overlay, id);
  if (obstacle !== undefined) return blocked(obstacle);
  preemptUpdates(overlay, 'restore', scopeOfVolumes(filled, overlay), 'the app is being protected');
  return { kind: 'done' };
}

/** For a plan: begins a conversion and commits it, as if its data had been copied. */
export function convertAtOnce(overlay: Overlay, command: CommandOf<'volume.convert'>): ApplyResult {
  const result = beginConversion(overlay, command);
  const volumes = volumesInOperation(overlay, command.id);
  const operation = volumes[0]?.status.operation;
  if (result.kind === 'refused' || operation === undefined) return result;
  return complete(overlay, { ...operation, step: 'finishing', volumes }, { generations: {} });
}

const volumesInOperation = (overlay: Overlay, id: string): readonly Volume[] =>
  overlay.volumes().filter(({ status }) => status.operation?.id === id);

const movedWith = (volume: Volume, overlay: Overlay): readonly Volume[] =>
  groupOf(groupsOf(overlay), volume.metadata.name)?.volumes ?? [volume];

function createVolume(overlay: Overlay, name: string): Volume {
  const metadata = overlay.metadata({ name, labels: {} });
  const volume: Volume = {
    kind: 'Volume',
    metadata,
    spec: {},
    status: { phase: 'pending', epoch: 0, usedBy: [] },
  };
  overlay.put('volume', volume);
  return volume;
}

/** A volume that a restore creates inherits the disk and the role. */
function volumeToFill(overlay: Overlay, name: string, source: DataSource, isOfEarlier: boolean): Volume {
  const from = source.kind === 'path' || source.kind === 'docker' ? undefined : source.volume;
  const disk = overlay.get('volume', from ?? '')?.spec.disk;
  return withRoleOfSource(
    overlay,
    overlay.get('volume', name) ?? onDisk(overlay, createVolume(overlay, name), disk),
    {
      from,
      isOfEarlier,
    },
  );
}

function onDisk(overlay: Overlay, volume: Volume, disk: string | undefined): Volume {
  if (disk === undefined) return volume;
  const placed = { ...volume, spec: { ...volume.spec, disk } };
  overlay.put('volume', placed);
  return placed;
}

function evacuate(overlay: Overlay, { name, to }: CommandOf<'volume.evacuate'>): ApplyResult {
  const volume = overlay.get('volume', name);
  const isForDrain = overlay.get('node', volume?.status.node ?? '')?.spec.drain !== undefined;
  if (volume === undefined || !(isForDrain || volume.status.displacedFrom === to))
    return stale(`volume "${name}" is not on a draining node`);
  const intent: OperationIntent = { kind: 'move', to, volumes: movedWith(volume, overlay) };
  const obstacle =
    obstacleInHolds('drain', scopeOfVolumes(intent.volumes, overlay)) ?? obstacleToBegin(intent, overlay);
  if (obstacle !== undefined) return stale(obstacle);
  const index = overlay.index.toString(36);
  return begin(
    overlay,
    intent,
    isForDrain ? { id: `drain-${index}`, isForDrain } : { id: `return-${index}` },
  );
}

function begin(
  overlay: Overlay,
  { kind, to, volumes }: OperationIntent,
  identity: Pick<VolumeOperation, 'id' | 'isForDrain' | 'isOwnerOutdated' | 'emptied'>,
  sources: Readonly<Record<string, DataSource>> = {},
): ApplyResult {
  for (const volume of volumes) {
    const { name } = volume.metadata;
    const source = Object.hasOwn(sources, name) ? sources[name] : undefined;
    const operation = { ...identity, kind, to, step: 'preparing', since: overlay.time } as const;
    putOperation(overlay, volume, {
      ...operation,
      ...(source !== undefined && { source }),
      ...(kind === 'move' && currentMirrorOf(volume) === to && { isSwap: true }),
    });
  }
  if (kind === 'move') prepareTarget(overlay, usersOf(volumes, overlay), to);
  return { kind: 'done' };
}

/**
 * Places held replicas on the target of a move (X4). One of each service is enough to fetch its image and run
 * its build. A trial takes the place of an earlier revision.
 */
function prepareTarget(overlay: Overlay, users: readonly Service[], node: string): void {
  // The name of an assignment has the start of its service's name, and must be unique in this entry.
  const distinct = new Map(users.map((user) => [user.metadata.name.slice(0, 40), user]));
  for (const user of [...distinct.values()].slice(0, volumeLimits.preparedMax)) {
    const { metadata, spec, status } = user;
    const leaving = overlay.assignmentsOfService(metadata.name);
    const old = leaving
      .filter((one) => one.spec.serviceUid === metadata.uid && one.spec.revision === status.revision)
      .find((one) => holdsSlot(one) && !isEnded(one) && !isHeld(one));
    const trial = trialFor(user, { node, leaving }, overlay);
    if (trial !== undefined && (old === undefined || trial.fallback !== undefined))
      placeReplica(overlay, versionToStart(user, overlay), trial);
    else if (old !== undefined && spec.restart !== 'never')
      placeReplica(overlay, user, { index: old.spec.index, node, replaces: old.metadata.name, held: true });
  }
}

function putOperation(overlay: Overlay, volume: Volume, operation: VolumeOperation): void {
  overlay.put('volume', { ...volume, status: { ...volume.status, operation } });
}

function putResult(overlay: Overlay, volume: Volume, result: Omit<VolumeResult, 'time'>): void {
  overlay.put('volume', { ...volume, status: withResult(volume.status, { ...result, time: overlay.time }) });
}

/** An apply function that runs only while the operation of its command is in one of `steps`. */
function inStep<Command extends OperationStep>(
  steps: readonly VolumeOperation['step'][],
  apply: (overlay: Overlay, running: ActiveOperation, command: Command) => ApplyResult,
): (overlay: Overlay, command: Command) => ApplyResult {
  return (overlay, command) => {
    const operation = overlay.get('volume', command.name)?.status.operation;
    if (operation?.id !== command.id || !steps.includes(operation.step))
      return stale(`the operation of volume "${command.name}" has changed`);
    return apply(overlay, { ...operation, volumes: volumesInOperation(overlay, command.id) }, command);
  };
}

function enterStep(
  overlay: Overlay,
  { volumes }: ActiveOperation,
  step: VolumeOperation['step'],
): ApplyResult {
  for (const volume of volumes) {
    const { operation } = volume.status;
    if (operation !== undefined) putOperation(overlay, volume, { ...operation, step, since: overlay.time });
  }
  return { kind: 'done' };
}

/** Asks all replicas that use the volumes to stop (X3 of src/model/volumes/operations.ts). */
function stopUsers(overlay: Overlay, running: ActiveOperation): ApplyResult {
  const obstacle =
    obstacleToOperation(running, overlay) ?? obstacleToPlannedVersion(overlay, running.volumes); // X5
  if (obstacle !== undefined) return abort(overlay, running, obstacle);
  suspendApp(overlay, { kind: 'operation', intent: running });
  return enterStep(overlay, running, 'stopping');
}

function finish(overlay: Overlay, running: ActiveOperation): ApplyResult {
  const [replica] = replicasToEnd(running, overlay);
  if (replica !== undefined) return stale(`"${replica.metadata.name}" has to end first`); // X3
  return enterStep(overlay, running, 'finishing');
}

/** The undo of an update that has begun the restore `id`. */
const undoBehind = (overlay: Overlay, volumes: readonly Volume[], id: string): Hold | undefined =>
  holdsOn(scopeOfVolumes(volumes, overlay)).find(
    (hold) => hold.kind === 'undo' && restoreAttemptNumber(hold.id, id) !== undefined,
  );

function withLossesRestored(volume: Volume): Volume {
  const { losses = [], operation } = volume.status;
  const snapshot = operation?.source?.kind === 'backup' ? operation.source.snapshot : undefined;
  return { ...volume, status: withField(volume.status, 'losses', afterRestore(losses, snapshot)) };
}

/** Ends the operation in one entry that raises the epoch (X1 of src/model/volumes/operations.ts). */
function commit(
  overlay: Overlay,
  running: ActiveOperation,
  command: CommandOf<'volume.commit'>,
): ApplyResult {
  const [replica] = replicasToEnd(running, overlay);
  if (replica !== undefined) return abort(overlay, running, `${replica.spec.service} has started again`); // X3
  const obstacle =
    obstacleToOperation(running, overlay) ?? obstacleToPlannedVersion(overlay, running.volumes); // X5
  return obstacle === undefined ? complete(overlay, running, command) : abort(overlay, running, obstacle);
}

/** The agents' reports of the last step. */
type Reported = Pick<CommandOf<'volume.commit'>, 'generations' | 'readAt' | 'marks'>;

function complete(overlay: Overlay, running: ActiveOperation, reported: Reported): ApplyResult {
  const { generations } = reported;
  const { id, kind, to, step, volumes, protects = [] } = running;
  const app = convertedAppOf(volumes);
  if (app !== undefined && step !== 'finishing') return stale('the conversion has no final copy');
  // An undo may run without a user.
  const isUsersChoice = kind !== 'move' && undoBehind(overlay, volumes, id) === undefined;
  for (const left of volumesToEmpty(overlay, running)) startEmpty(overlay, left, `a ${kind} on ${to}`);
  for (const volume of volumes) {
    const { name } = volume.metadata;
    const generation = generations[name];
    let origin: Origin = { kind: 'staged', operation: id };
    if (volume.status.operation?.isSwap === true) {
      if (step !== 'finishing' || currentMirrorOf(volume) !== to)
        return stale(`volume "${name}" has no current mirror`);
      origin = mirrorOriginOf(volume, to, true);
    } else if (kind === 'move') {
      if (step !== 'finishing' || generation?.epoch !== volume.status.epoch)
        return stale(`volume "${name}" has no final copy`);
      origin = { kind: 'copy', generation };
    }
    const next = withOtherData(overlay, isUsersChoice ? withLossesRestored(volume) : volume);
    commitEpoch(overlay, withOtherVersion(next), {
      node: to,
      origin,
    });
    const where = kind === 'move' ? `from ${volume.status.node} to ${to}` : `on ${to}`;
    recordVolumeEvent(overlay, volume, {
      type: 'Normal',
      reason: reasons[kind].done,
      message: `it was ${participles[kind]} ${where}`,
    });
  }
  if (app !== undefined) mountConvertedVolumes(overlay, app, originalsOf(overlay, running, reported));
  protectApps(overlay, protects);
  const actor = volumes.map(({ status }) => status.operation?.version?.actor).find(Boolean);
  changeVersion(overlay, versionChangesOf(volumes), to, actor);
  resumeApp(overlay, { kind: 'volumes', volumes, node: to });
  return { kind: 'done' };
}

const originalsOf = (
  { time, level }: Overlay,
  { to, volumes }: ActiveOperation,
  { readAt = {}, marks = {} }: Reported,
): ReadonlyMap<string, Original> =>
  new Map(
    volumes.flatMap(({ metadata: { name }, status: { operation } }) =>
      operation?.conversion === undefined
        ? []
        : [
            [
              name,
              {
                ...operation.conversion,
                node: to,
                readAt: readAt[name] ?? time,
                ...(Object.hasOwn(marks, name) && { marks: marks[name] }),
                ...(level >= 6 && operation.conversion.source.kind === 'path' && { view: 'volume' as const }),
                ...(level >= 6 && operation.conversion.isMove !== true && { stage: 'copied' as const }),
              },
            ] as const,
          ],
    ),
  );

/**
 * Ends the operation without a change of the data (X1). The controllers then start the users where they were.
 */
function abort(
  overlay: Overlay,
  { id, kind, to, step, volumes, protects }: ActiveOperation,
  reason: string,
): ApplyResult {
  const error = reason.slice(0, volumeLimits.errorCharsMax);
  const { replicas } = usersAsApp(volumes, overlay);
  if (kind === 'move') {
    // X4. They never ran, so nothing has to wait for a target that may be unreachable.
    for (const one of replicas) if (preparesTarget(one, to)) overlay.delete(withdrawn(overlay, one));
  }
  for (const volume of volumes) {
    putResult(overlay, volume, { id, kind, error });
    const message = `the ${kind} ${kind === 'move' ? 'to' : 'on'} ${to} failed, and changed nothing: ${error}`;
    recordVolumeEvent(overlay, volume, { type: 'Warning', reason: reasons[kind].failed, message });
    const node = convertedAppOf(volumes) === undefined ? (volume.status.node ?? '') : to;
    if (step !== 'preparing') resumeApp(overlay, { kind: 'volumes', volumes, node });
  }
  // The volumes belong to no app yet, and the user may have left.
  const [lead] = protects === undefined ? [] : overlay.membersOf(convertedAppOf(volumes) ?? '');
  if (lead !== undefined)
    recordEvent(overlay, {
      regarding: { kind: 'Service', name: lead.metadata.name, uid: lead.metadata.uid },
      type: 'Warning',
      reason: 'ProtectionFailed',
      message: `its app was not protected, and runs on its data as before: ${error}`,
      source: 'scheduler',
    });
  return { kind: 'done' };
}

const reasons = {
  move: { done: 'VolumeMoved', failed: 'VolumeMoveFailed' },
  restore: { done: 'VolumeRestored', failed: 'VolumeRestoreFailed' },
  import: { done: 'VolumeImported', failed: 'VolumeImportFailed' },
} as const;

function recordVolumeEvent(
  overlay: Overlay,
  { metadata: { name, uid } }: Volume,
  event: { readonly type: 'Normal' | 'Warning'; readonly reason: string; readonly message: string },
): void {
  recordEvent(overlay, { regarding: { kind: 'Volume', name, uid }, ...event, source: 'scheduler' });
}
