// Reads what the owner and the mirror of a synchronous volume report about its device, and whether that
// mirror can take over. The rules M1 to M8 are in src/model/volumes/mirrors.ts. Pure.

import type { Volume } from '../../../model/objects.ts';
import type { Failover } from '../../../model/volumes/copy-commands.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { currentMirrorOf, mirrorLimits } from '../../../model/volumes/mirrors.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import type { DeviceReport } from '../../../protocol/agent/device-orders.ts';
import { isDown, volumeEpoch, type VolumeFacts } from './copies.ts';
import { copyIn } from './states.ts';

export const deviceReportOn = (
  node: string | undefined,
  { metadata }: Volume,
  { states }: VolumeFacts,
): DeviceReport | undefined =>
  states.current.get(node ?? '')?.devices?.find(({ uid }) => uid === metadata.uid);

/**
 * How far `node` has come in the present link. Undefined until it has responded to the orders of that link
 * (M1).
 */
export function linkPhaseOn(
  node: string | undefined,
  volume: Volume,
  facts: VolumeFacts,
): DeviceReport['phase'] | undefined {
  const report = deviceReportOn(node, volume, facts);
  return report?.link !== undefined && report.link === volume.status.device?.link ? report.phase : undefined;
}

/** The log calls the mirror current, but its disk has failed (M2), or may have lost the last writes in a restart (M7). */
export function mayLackWrites(volume: Volume, facts: VolumeFacts): boolean {
  const node = currentMirrorOf(volume);
  const report = deviceReportOn(node, volume, facts);
  if (node === undefined) return false;
  const { aloneIn } = deviceReportOn(volume.status.node, volume, facts) ?? {};
  if (aloneIn !== undefined && aloneIn === volume.status.device?.link) return true;
  if (report === undefined || report.isWriteThrough === true) return false;
  const currentMs = Math.abs(facts.states.wallMs() - Date.parse(volume.status.mirror?.since ?? ''));
  return report.isSuspect ?? (facts.states.times.uptimeMs(node) ?? Infinity) < currentMs;
}

/**
 * Whether the mirror may still have the image of the former device (M7). It sets that aside as soon as it
 * learns of its peer.
 */
export function mayHaveFormerImage(volume: Volume, facts: VolumeFacts): boolean {
  const { device, mirror } = volume.status;
  if (device?.former === undefined || device.former.node !== mirror?.node) return false;
  return (linkPhaseOn(mirror.node, volume, facts) ?? 'idle') === 'idle';
}

/** Whether a group has synchronous volumes, and others that only their copies protect. */
export const isMixed = ({ volumes }: VolumeGroup): boolean =>
  volumes.some(({ spec }) => spec.sync === true) &&
  volumes.some((one) => one.spec.sync !== true && !isCache(one));

/** The image on `node` as the source of a failover. A stale one counts only if it is newer than every copy. */
export function mirrorAsSource(
  volume: Volume,
  node: string,
  facts: VolumeFacts,
): Failover['volumes'][number] | undefined {
  const { view, states } = facts;
  const {
    metadata,
    status: { device, epoch },
  } = volume;
  const report = deviceReportOn(node, volume, facts);
  const former = device?.former?.node === node ? device.former : undefined; // M7
  if (device === undefined || report?.whole !== (former ?? device).id) return undefined;
  const copies = [...states.current.values()].flatMap((state) => copyIn(state, metadata) ?? []);
  const isCurrent =
    currentMirrorOf(volume) === node &&
    !isUnconfirmed(volume, view.clusterId) &&
    !mayLackWrites(volume, facts);
  const copyTimes = copies.map((copy) => copy.time);
  const time = isCurrent
    ? new Date(states.wallMs()).toISOString()
    : timeOfStaleImage(volume, node, copyTimes, facts);
  if (time === undefined || (!isCurrent && copies.some((copy) => copy.time > time))) return undefined;
  const number = 1 + Math.max(0, ...copies.map((copy) => copy.number));
  const hasCrashed = isCurrent && report.isSuspect === true; // M8
  return {
    ...volumeEpoch(volume),
    copy: { uid: metadata.uid, epoch, number, time },
    mirror: { link: device.link, isCurrent, ...(hasCrashed && { hasCrashed }) },
  };
}

/** The latest time up to which the image on `node` is known to have all writes. It had those of each copy that was made while it was current. */
function timeOfStaleImage(
  volume: Volume,
  node: string,
  copyTimes: readonly string[],
  { view }: VolumeFacts,
): string | undefined {
  const { device, mirror } = volume.status;
  const { former, stale } = device ?? {};
  if (former?.node === node)
    return latest([former.since, ...copyTimes.filter((time) => time < former.until)]);
  if (currentMirrorOf(volume) !== node) return stale?.node === node ? stale.time : undefined;
  if (isUnconfirmed(volume, view.clusterId)) return mirror?.since;
  // It was connected until the power cut, whose time is unknown.
  return latest([mirror?.since ?? '', ...copyTimes]);
}

const latest = (times: readonly string[]): string | undefined => times.toSorted().at(-1);

/**
 * Whether a group with current mirrors on `to` should continue there. No synced write is lost either way.
 *
 * It does if the owner's device has failed or is closed, as after a restart: its disk may have failed before, so that the last writes
 * reached only the mirror. It also does if the owner is silent, unless the mirror was cut off, too. The owner may then return, and its
 * services can just continue.
 */
export function isPromotionDue({ node, volumes }: VolumeGroup, to: string, facts: VolumeFacts): boolean {
  const has = (side: string, ...phases: readonly DeviceReport['phase'][]): boolean =>
    volumes.some((volume) => phases.some((phase) => phase === linkPhaseOn(side, volume, facts)));
  if (has(node, 'closed', 'failed')) return true;
  if (volumes.some((volume) => deviceReportOn(to, volume, facts)?.wasCutOff === true)) return false;
  if (isDown(node, facts.view)) return true;
  return has(to, 'broken') && facts.states.silentMs(node) >= mirrorLimits.silenceMs;
}
