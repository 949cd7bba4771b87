// Derives what the owner and the mirror of each synchronous volume must do with its DRBD device
// (src/protocol/agent/device-orders.ts). orders.ts adds the result to each node's orders. A node connects
// only when its order has a `peer`, so the leader delays a resync by leaving that out. Pure.
//
// O1. A resync ruins the mirror's image until it ends. So a mirror learns of its peer only while that serves
//     the volume. The last report of a dead owner lasts until its session times out, so a resync begins only
//     while its node is `ready`, too. The mirror also waits for the owner's connection, and
//     the owner for a fresh copy (refresh.ts).
// O2. After a restore of the cluster, nodes get no orders, and change nothing, until the disks have decided
//     about the owner.
// O3. DRBD counts the blocks that it only compares against the rate of a resync. So a mirror that has had the
//     data gets no limit: it receives only what the services have written since, which no limit would have
//     slowed either.

import type { Volume } from '../../../model/objects.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { currentMirrorOf, obstacleToImages } from '../../../model/volumes/mirrors.ts';
import { policyOf } from '../../../model/volumes/policy.ts';
import type { DeviceOrder } from '../../../protocol/agent/device-orders.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { copyLimits } from '../limits.ts';
import { isServed, volumeEpoch, type VolumeFacts } from './copies.ts';
import { deviceReportOn, mayHaveFormerImage, linkPhaseOn } from './mirror-facts.ts';
import { awaitsFreshCopy } from './refresh.ts';

/** The orders for the devices of a group, each with the node that gets it. */
export const deviceOrdersOf = (
  group: VolumeGroup,
  facts: VolumeFacts,
): readonly (readonly [string, DeviceOrder])[] =>
  group.volumes.flatMap((volume) =>
    nodesToOrder(volume, facts).map((node) => [node, deviceOrderFor(volume, node, group, facts)] as const),
  );

function nodesToOrder(volume: Volume, facts: VolumeFacts): readonly string[] {
  const { view } = facts;
  const { phase, node: owner, device, mirror, origin } = volume.status;
  if (phase !== 'ready' || isUnconfirmed(volume, view.clusterId)) return []; // O2
  const row = view.nodes.get(owner ?? '');
  const wantsDevice =
    volume.spec.sync === true &&
    row !== undefined &&
    obstacleToImages(row, [volume], rowsOf(view)) === undefined;
  const isDue = wantsDevice || device !== undefined || origin?.kind === 'mirror';
  return [...view.nodes.values()]
    .map(({ metadata }) => metadata.name)
    .filter(
      (node) =>
        (node === owner && isDue) ||
        node === mirror?.node ||
        deviceReportOn(node, volume, facts) !== undefined,
    );
}

function deviceOrderFor(volume: Volume, node: string, group: VolumeGroup, facts: VolumeFacts): DeviceOrder {
  const {
    spec,
    status: { device, mirror, origin },
  } = volume;
  const { node: owner } = group;
  const isCurrent = currentMirrorOf(volume) !== undefined;
  const hasRole = node === owner || node === mirror?.node;
  const isHeldUp =
    (node === owner || mayHaveFormerImage(volume, facts)) && awaitsFreshCopy(volume, group, facts); // O1
  const peer = hasRole && !isHeldUp ? peerFor(volume, node, facts) : undefined;
  const hasHadData = mirror?.node !== undefined && device?.stale?.node === mirror.node;
  const isPlain =
    device === undefined &&
    isServed(group, facts.states) &&
    deviceReportOn(owner, volume, facts) === undefined;
  return {
    ...volumeEpoch(volume),
    owner,
    megabytesPerSecond: hasHadData
      ? copyLimits.unlimitedMegabytesPerSecond // O3
      : policyOf(spec).megabytesPerSecond,
    ...(spec.disk !== undefined && { disk: spec.disk }),
    ...(spec.sync === true && { sizeBytes: spec.size }),
    ...(device !== undefined && {
      device: {
        id: device.id,
        link: device.link,
        pair: device.pair,
        keepsBefore: device.keepsBefore ?? 0,
        isCurrent,
        ...(device.isSpoiled === true && { isSpoiled: true }),
        ...(mirror?.node !== undefined && { mirror: mirror.node }),
      },
    }),
    ...(origin?.kind === 'mirror' && { promotes: origin.device }),
    ...(peer !== undefined && { peer }),
    ...(!hasRole && (isCurrent || isPlain) && { isUnneeded: true }),
  };
}

function peerFor(volume: Volume, node: string, facts: VolumeFacts): DeviceOrder['peer'] {
  const { node: owner = '', mirror } = volume.status;
  const mirrorSide = endpointOn(volume, mirror?.node, facts);
  if (node === owner) return mirrorSide;
  const isSilent = facts.view.nodes.get(owner)?.status.state !== 'ready';
  return isSilent && mirrorSide === undefined ? undefined : endpointOn(volume, owner, facts); // O1
}

/** How its peer reaches `node`. Undefined until the node is ready for the present link. */
function endpointOn(volume: Volume, node: string | undefined, facts: VolumeFacts): DeviceOrder['peer'] {
  const [phase, report] = [linkPhaseOn(node, volume, facts), deviceReportOn(node, volume, facts)];
  const address = facts.view.nodes.get(node ?? '')?.status.address;
  const isReady = phase === 'ready' || phase === 'syncing' || phase === 'complete'; // O1
  if (!isReady || report === undefined || address === undefined) return undefined;
  const { port, capacityBytes: sizeBytes } = report;
  return {
    address,
    sizeBytes,
    isBound: phase === 'complete',
    ...(port !== undefined && { port }),
    ...(report.isWriteThrough === true && { isWriteThrough: true }),
  };
}
