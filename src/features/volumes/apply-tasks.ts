// Tasks: requested copies, backups and restore tests. A volume has at most one of each kind, and each ends with a result.

import { agentSupports } from '../../model/capabilities.ts';
import type { ApplyResult } from '../../model/command.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import type { Volume } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import type { ScheduledKind } from '../../model/volumes/backups.ts';
import { groupOf, groupsOf, holdersOf } from '../../model/volumes/groups.ts';
import { afterBackup, recordsLosses } from '../../model/volumes/losses.ts';
import { policyOf } from '../../model/volumes/policy.ts';
import type { VolumeResult, VolumeTask } from '../../model/volumes/status-schema.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { volumeLimits } from './limits.ts';

type Status = Volume['status'];

export function startTask(overlay: Overlay, command: CommandOf<'volume.startTask'>): ApplyResult {
  const { name, id, task: kind } = command;
  const volume = overlay.get('volume', name);
  if (volume === undefined) return notFound('Volume', name);
  const group = groupOf(groupsOf(overlay), name);
  if (group === undefined) return refused('CONFLICT', ['volume-without-data', name]);
  const task: VolumeTask = {
    id,
    kind,
    node: command.node ?? group.node,
    since: overlay.time,
    ...(command.isScheduled && { isScheduled: true }),
  };
  const volumes = kind === 'copy' ? group.volumes : [volume];
  const obstacle =
    obstacleOnNode(overlay, task.node) ??
    obstacleInVolumes(volumes, kind) ??
    (kind === 'copy' ? obstacleToCopy(volume, holdersOf(group)) : obstacleToBackup(volume));
  if (obstacle !== undefined) return refused('CONFLICT', ['task-blocked', name, kind, obstacle]);
  for (const one of volumes)
    overlay.put('volume', { ...one, status: { ...one.status, tasks: [...(one.status.tasks ?? []), task] } });
  return { kind: 'done' };
}

/** A refusal discards the tasks that were started before it. */
export function startTasks(
  overlay: Overlay,
  { task, volumes, isScheduled }: CommandOf<'volume.startTasks'>,
): ApplyResult {
  for (const { name, id } of volumes) {
    const node = overlay.get('volume', volumes.find((one) => one.id === id)?.name ?? name)?.status.node;
    const options = { ...(node !== undefined && { node }), ...(isScheduled && { isScheduled }) };
    const result = startTask(overlay, { kind: 'volume.startTask', name, id, task, ...options });
    if (result.kind !== 'done') return result;
  }
  return { kind: 'done' };
}

function obstacleOnNode(overlay: Overlay, name: string): Reason | undefined {
  const node = overlay.get('node', name);
  if (node === undefined || node.status.state === 'down') return ['task-node-down', name];
  if (isWitness(node)) return ['node-is-witness', name];
  return agentSupports(node, 'level3') ? undefined : ['agent-too-old', name];
}

export function obstacleInVolumes(volumes: readonly Volume[], kind: VolumeTask['kind']): Reason | undefined {
  const [busy] = volumes.flatMap(
    (volume) =>
      blockingHold('task', { services: [], volumes: [volume] }) ??
      volume.status.tasks?.find((one) => one.kind === kind) ??
      [],
  );
  return busy && ['work-in-progress', busy.kind];
}

const obstacleToBackup = ({ spec }: Volume): Reason | undefined =>
  spec.backup === undefined ? ['no-backup-target'] : undefined;

function obstacleToCopy({ spec }: Volume, holders: readonly string[]): Reason | undefined {
  if (policyOf(spec).copies === 0) return ['no-copies'];
  return holders.length === 0 ? ['no-holder'] : undefined;
}

/** Ignores volumes that no longer have the task. */
export function endTask(overlay: Overlay, { id, error, backup }: CommandOf<'volume.endTask'>): ApplyResult {
  for (const volume of overlay.volumes()) {
    const task = volume.status.tasks?.find((one) => one.id === id);
    if (task === undefined) continue;
    const { time } = overlay;
    const status = withResult(volume.status, {
      id,
      kind: task.kind,
      time,
      ...(error !== undefined && { error }),
    });
    const ended = { ...volume, status };
    if (error !== undefined || task.kind === 'copy' || task.kind === 'verify') overlay.put('volume', ended);
    else recordSuccess(overlay, ended, task.kind, backup);
  }
  return { kind: 'done' };
}

const recoveries = {
  backup: { reason: 'BackupRecovered', message: 'a backup has succeeded again' },
  test: { reason: 'RestoreTestRecovered', message: 'a restore test has succeeded again' },
} as const;

/** Restarts the schedule of a backup or a test, and ends its alarm. */
function recordSuccess(
  overlay: Overlay,
  volume: Volume,
  kind: ScheduledKind,
  backup: Volume['status']['backup'],
): void {
  const { time } = overlay;
  const { schedules } = volume.status;
  const state = schedules?.[kind];
  const losses =
    backup === undefined || !recordsLosses(volume)
      ? volume.status.losses
      : afterBackup(volume.status, backup);
  const status = {
    ...withField(volume.status, 'losses', losses),
    ...(kind === 'test' ? { test: { time } } : backup && { backup }),
    ...(state && { schedules: { ...schedules, [kind]: { ...state, since: time, isOverdue: false } } }),
  };
  overlay.put('volume', { ...volume, status });
  if (state?.isOverdue !== true) return;
  const { name, uid } = volume.metadata;
  recordEvent(overlay, {
    regarding: { kind: 'Volume', name, uid },
    type: 'Normal',
    ...recoveries[kind],
    source: 'scheduler',
  });
}

/** `status` after the end of the task or operation `result.id`. */
export function withResult(status: Status, result: VolumeResult): Status {
  const tasks = status.tasks?.filter(({ id }) => id !== result.id);
  const operation = status.operation?.id === result.id ? undefined : status.operation;
  const error = result.error?.slice(0, volumeLimits.errorCharsMax);
  const results = [
    ...(status.results ?? []).filter(({ kind }) => kind !== result.kind),
    withField(result, 'error', error),
  ];
  return { ...withField(withField(status, 'tasks', tasks), 'operation', operation), results };
}
