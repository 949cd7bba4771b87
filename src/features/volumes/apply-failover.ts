// Applies the controller's commands about holders, failovers, and the recovery after a restore of the cluster
// (V3, V6 and V7 of schema.ts). The leader has planned each on an earlier state, so it is refused if a volume
// has got another epoch since.

import { present } from '../../lib/assert.ts';
import type { ApplyResult } from '../../model/command.ts';
import { scopeOfVolumes } from '../../model/holds/scope.ts';
import { isAttempt } from '../../model/jobs/jobs.ts';
import type { Event, Volume } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import type { VolumeEpoch } from '../../model/services/volume-schema.ts';
import { secondsSince, secondsText } from '../../model/volumes/ages.ts';
import type { Failover } from '../../model/volumes/copy-commands.ts';
import { groupOf, groupsOf } from '../../model/volumes/groups.ts';
import { currentMirrorOf } from '../../model/volumes/mirrors.ts';
import {
  isAlive,
  misfitAfterFailover,
  obstacleOnNode,
  stepBeforeFailover,
  usersAsApp,
  usersOf,
} from '../../model/volumes/operations.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { lose } from '../../server/state/apply/node.ts';
import { preemptUpdates } from '../../server/state/apply/preemption.ts';
import { resumeApp, suspendApp } from '../../server/state/apply/suspension.ts';
import { type CommandOf, refused, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { startEmpty } from './apply-emptying.ts';
import { commitEpoch, mirrorOriginOf, withoutWork } from './apply-epoch.ts';
import { withNewDevice } from './state/devices.ts';

const recovered = 'was recovered after a restore of the cluster';

export const failoverAppliers = {
  'volume.holders': setHolders,
  'volume.lag': setLag,
  'volume.suspendFailover': suspendFailover,
  'volume.failover': failOverManually,
  'volume.autoFailover': failOverAutomatically,
  'volume.recover': recover,
  'volume.adopt': adopt,
  'volume.confirm': confirm,
};

/** The volume, unless it was replaced or has got another epoch since the command was planned. */
export function volumeAtEpoch(overlay: Overlay, { name, uid, epoch }: VolumeEpoch): Volume | undefined {
  const volume = overlay.get('volume', name);
  return volume?.metadata.uid === uid && volume.status.epoch === epoch ? volume : undefined;
}

function setHolders(overlay: Overlay, { volumes, holders }: CommandOf<'volume.holders'>): ApplyResult {
  for (const one of volumes) {
    const volume = volumeAtEpoch(overlay, one);
    if (volume === undefined) return stale(`volume "${one.name}" has changed`);
    const status = withField(volume.status, 'leavingHolder', undefined);
    overlay.put('volume', { ...volume, status: withField(status, 'holders', [...holders]) });
  }
  return { kind: 'done' };
}

function setLag(overlay: Overlay, { volumes, seconds }: CommandOf<'volume.lag'>): ApplyResult {
  const lag = Object.keys(seconds).length === 0 ? undefined : { ...seconds };
  for (const one of volumes) {
    const volume = volumeAtEpoch(overlay, one);
    if (volume?.status.fence?.acknowledged !== true) return stale(`volume "${one.name}" has changed`);
    overlay.put('volume', { ...volume, status: withField(volume.status, 'lagSeconds', lag) });
  }
  return { kind: 'done' };
}

function suspendFailover(
  overlay: Overlay,
  { volumes, isSuspended }: CommandOf<'volume.suspendFailover'>,
): ApplyResult {
  for (const one of volumes) {
    const volume = volumeAtEpoch(overlay, one);
    if (volume === undefined) return stale(`volume "${one.name}" has changed`);
    const status = withField(volume.status, 'failoverSuspended', isSuspended || undefined);
    overlay.put('volume', { ...volume, status });
  }
  return { kind: 'done' };
}

function failOverManually(overlay: Overlay, command: CommandOf<'volume.failover'>): ApplyResult {
  const obstacle = failOver(overlay, command, { reason: 'VolumeFailedOver', cause: 'on request' });
  return obstacle === undefined ? { kind: 'done' } : refused('CONFLICT', ['failover-blocked', obstacle]);
}

/**
 * Whether all volumes continue from current mirrors. The storage itself then keeps the former owner from
 * acknowledging writes.
 */
const isLossless = ({ volumes }: Failover): boolean =>
  volumes.length > 0 && volumes.every(({ mirror }) => mirror?.isCurrent === true);

/** Fails over only if the owner has acknowledged the fence, or is bound to its mirror (V6 of schema.ts). */
function failOverAutomatically(overlay: Overlay, command: CommandOf<'volume.autoFailover'>): ApplyResult {
  const isFenced = command.volumes.every(
    (one) => volumeAtEpoch(overlay, one)?.status.fence?.acknowledged === true,
  );
  const givesUpSynced = command.volumes.some(
    (one) => volumeAtEpoch(overlay, one)?.status.device !== undefined && one.mirror?.isCurrent !== true,
  );
  if (givesUpSynced) return stale('only a user gives up synced writes'); // M3 of mirrors.ts
  if (!(isFenced || isLossless(command))) return stale('the owner may still run the services');
  const extent = `, up to about ${secondsText(command.lostSeconds)} of them`;
  const obstacle = failOver(overlay, command, { reason: 'VolumeFailedOver', cause: 'automatically', extent });
  return obstacle === undefined ? { kind: 'done' } : stale(obstacle);
}

function recover(overlay: Overlay, command: CommandOf<'volume.recover'>): ApplyResult {
  // The latest data counts, wherever the users can run.
  const obstacle = failOver(
    overlay,
    { ...command, isForced: true },
    {
      reason: 'VolumeRecovered',
      cause: 'after a restore of the cluster',
    },
  );
  return obstacle === undefined ? { kind: 'done' } : stale(obstacle);
}

/** Returns the obstacle, if there is one, and then changes nothing. */
function failOver(
  overlay: Overlay,
  failover: Failover,
  {
    reason,
    cause,
    extent = '',
  }: { readonly reason: string; readonly cause: string; readonly extent?: string },
): Reason | undefined {
  const obstacle = obstacleToFailover(overlay, failover);
  if (obstacle !== undefined) return obstacle;
  const { to, newerOn } = failover;
  const emptied = (failover.emptied ?? []).flatMap((one) => volumeAtEpoch(overlay, one) ?? []);
  const names = emptied.map(({ metadata }) => metadata.name).join(', ');
  const notes = [
    ...(newerOn === undefined ? [] : [`; the newer copy on ${newerOn} was not used`]),
    ...(names === ''
      ? []
      : [`; without a copy, ${names} ${emptied.length === 1 ? 'starts' : 'start'} empty`]),
  ].join('');
  for (const volume of emptied) {
    startEmpty(overlay, volume, `a failover ${cause}`);
    leaveFormerData(overlay, volume, 'failed over');
    resumeApp(overlay, { kind: 'volumes', volumes: [volume], node: to });
  }
  for (const {
    name,
    mirror,
    copy: { uid, time, ...generation },
  } of failover.volumes) {
    const { metadata, ...rest } = present(overlay.get('volume', name), 'it is as planned');
    const volume = { ...rest, metadata: { ...metadata, uid } };
    commitEpoch(overlay, volume, {
      node: to,
      origin:
        mirror === undefined ? { kind: 'copy', generation } : mirrorOriginOf(volume, to, mirror.isCurrent),
      error: 'the volume failed over',
      keepsImage: mirror?.hasCrashed === true,
    });
    leaveFormerData(overlay, volume, 'failed over');
    if (isLossless(failover)) abandonUsers(overlay, volume);
    const from = volume.status.phase === 'ready' ? ` from ${volume.status.node}` : '';
    const age = secondsText(secondsSince(time, overlay.timeMs));
    const promise =
      mirror?.hasCrashed === true
        ? `the mirror has crashed, too, and lacks the last writes if its disk failed just before; ${volume.status.node} keeps its own data`
        : 'the mirror has every synced write';
    const loss =
      mirror?.isCurrent === true
        ? promise
        : `the ${mirror === undefined ? 'copy' : 'mirror'} is ${age} old, and writes after ${time} are lost${extent}`;
    const message = `it failed over${from} to ${to} ${cause}: ${loss}${notes}`;
    recordVolumeEvent(overlay, volume, { type: 'Warning', reason, message });
    resumeApp(overlay, { kind: 'volumes', volumes: [volume], node: to });
  }
  return undefined;
}

function obstacleToFailover(overlay: Overlay, failover: Failover): Reason | undefined {
  const { to, volumes: copied, emptied = [], isOwnerOutdated, isForced } = failover;
  const volumes = [...copied, ...emptied];
  const rows = volumes.flatMap((one) => volumeAtEpoch(overlay, one) ?? []);
  const [first] = rows;
  if (first === undefined || rows.length < volumes.length) return ['epoch-changed'];
  if (!copied.every((one) => hasMirrorAsPlanned(overlay, one, to))) return ['epoch-changed'];
  const group = groupOf(groupsOf(overlay), first.metadata.name)?.volumes ?? [first];
  // An owner that is up may keep a volume that has no copy, or all volumes if none continues from a copy.
  const mayStay = ({ spec }: Volume): boolean =>
    isOwnerOutdated && (spec.copies === 0 || copied.length === 0);
  if (rows.some((one) => !group.includes(one)) || group.some((one) => !rows.includes(one) && !mayStay(one)))
    return ['group-changed'];
  if (!isOwnerOutdated && !isLossless(failover) && isAlive(first.status.node, overlay))
    return ['owner-is-back', first.status.node ?? ''];
  let obstacle = obstacleOnNode(to, overlay);
  if (isForced !== true) {
    const app = usersAsApp(rows, overlay);
    obstacle ??=
      misfitAfterFailover(app, to, overlay) ?? stepBeforeFailover(app, to, overlay, overlay.timeMs);
  }
  return obstacle === undefined ? undefined : ['detail', obstacle];
}

/** Whether the volume still has the link to its mirror with which the failover was planned (M4 of mirrors.ts). */
function hasMirrorAsPlanned(
  overlay: Overlay,
  { name, mirror }: Failover['volumes'][number],
  to: string,
): boolean {
  if (mirror === undefined) return true;
  const volume = overlay.get('volume', name);
  return volume?.status.device?.link === mirror.link && (!mirror.isCurrent || currentMirrorOf(volume) === to);
}

/**
 * Marks the replicas on the former owner as lost. It can write nothing, so their successors need not wait
 * until it is down.
 */
function abandonUsers(overlay: Overlay, volume: Volume): void {
  const users = new Set(usersOf([volume], overlay).map(({ metadata }) => metadata.name));
  for (const replica of overlay.assignmentsOfNode(volume.status.node ?? '')) {
    const { service, onIsolation } = replica.spec;
    if (users.has(service) && onIsolation !== 'stop' && !isAttempt(replica)) lose(overlay, replica);
  }
}

/**
 * Continues from a directory that has survived a restore of the cluster (V7). The epoch of its marker is kept
 * if possible, so that a later directory that turns up can still win.
 */
function adopt(
  overlay: Overlay,
  { volume: expected, node, directory }: CommandOf<'volume.adopt'>,
): ApplyResult {
  const volume = volumeAtEpoch(overlay, expected);
  if (volume === undefined) return stale(`volume "${expected.name}" has changed`);
  const { uid, epoch } = directory;
  const error = 'the cluster was restored';
  if (uid === expected.uid && epoch <= expected.epoch) {
    commitEpoch(overlay, volume, { node, origin: { kind: 'directory', epoch }, error });
  } else {
    const {
      origin: _origin,
      fence: _fence,
      versionCheckedIn: _checked,
      holders,
      ...status
    } = withoutWork(overlay, volume.status, error);
    // Its mirror has the data of the directory that loses.
    const adopted = withNewDevice(
      overlay,
      { ...volume, status: { ...status, phase: 'ready', node, epoch } },
      true,
    );
    overlay.put('volume', {
      ...volume,
      metadata: { ...volume.metadata, uid },
      status: withField(
        adopted,
        'holders',
        holders?.filter((one) => one !== node),
      ),
    });
  }
  leaveFormerData(overlay, volume, recovered);
  const message = `it continues from its directory on ${node}, which has survived a restore of the cluster`;
  recordVolumeEvent(overlay, volume, { type: 'Normal', reason: 'VolumeRecovered', message });
  return { kind: 'done' };
}

/**
 * Records that the restored row matches the disks (V7). It drops the fence, whose acknowledgement was given
 * to the former cluster.
 */
function confirm(overlay: Overlay, { volume: expected }: CommandOf<'volume.confirm'>): ApplyResult {
  const volume = volumeAtEpoch(overlay, expected);
  if (volume === undefined) return stale(`volume "${expected.name}" has changed`);
  const { fence: _fence, ...status } = withNewDevice(overlay, volume, true);
  overlay.put('volume', { ...volume, status: { ...status, confirmedIn: overlay.clusterId } });
  const isSwitched = (status.device === undefined) !== (volume.status.device === undefined);
  if (isSwitched) leaveFormerData(overlay, volume, recovered);
  return { kind: 'done' };
}

/** Stops what runs on the former data of `volume`, whatever holds its app. The controllers replace it on the new node. */
function leaveFormerData(overlay: Overlay, volume: Volume, change: string): void {
  const reason = `the volume ${volume.metadata.name} ${change}`;
  preemptUpdates(overlay, 'failover', scopeOfVolumes([volume], overlay), reason);
  suspendApp(overlay, { kind: 'replacement', volume });
}

export function recordVolumeEvent(
  overlay: Overlay,
  { metadata: { name } }: Volume,
  event: Pick<Event['spec'], 'type' | 'reason' | 'message'>,
): void {
  const { uid } = present(overlay.get('volume', name), 'it was just written').metadata;
  recordEvent(overlay, { regarding: { kind: 'Volume', name, uid }, ...event, source: 'scheduler' });
}
