// Plans the commands of synchronous volumes, for the controller. It *switches* a volume between a plain
// directory and a device when `sync` changes, chooses its mirror, and records the progress of each link. The
// rules M1 to M8 are in src/model/volumes/mirrors.ts. Pure.
//
// S1. Only a report of a working owner ends `current`. Otherwise the mirror may be all that is left.
// S2. The volumes of a group have one mirror. If a failover also needs copies of other volumes, the mirror is
//     on a holder. Otherwise it is on another node if possible, so that the data is on three nodes.

import { blockingHold } from '../../../model/holds/admission.ts';
import { scopeOfData } from '../../../model/holds/scope.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import type { MirrorChange } from '../../../model/volumes/copy-commands.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import {
  canWriteThrough,
  currentMirrorOf,
  losslessTargetOf,
  mirrorLimits,
  obstacleToImages,
} from '../../../model/volumes/mirrors.ts';
import { disksOf, obstacleInDisks, placeProblem } from '../../../model/volumes/places.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import {
  canRun,
  isDown,
  isTrustedWith,
  volumeEpoch,
  type VolumeFacts,
  type VolumeStep,
  scoreByPriority,
} from './copies.ts';
import type { SpareBytesOf } from './holders.ts';
import { deviceReportOn, isMixed, mayLackWrites, linkPhaseOn } from './mirror-facts.ts';
import { spareBytesOn } from './space.ts';

export function mirrorSteps(
  group: VolumeGroup,
  facts: VolumeFacts,
  spareBytesOf: SpareBytesOf,
): readonly VolumeStep[] {
  const { view } = facts;
  const volumes = group.volumes.filter(
    ({ spec, status }) => spec.sync === true || status.device !== undefined,
  );
  if (volumes.length === 0 || volumes.some((one) => isUnconfirmed(one, view.clusterId))) return [];
  const isIdle = group.volumes.every(({ status }) => status.operation === undefined);
  const chosen = isIdle ? chooseMirror(group, facts, spareBytesOf) : undefined;
  return volumes.flatMap((one): VolumeStep[] => {
    const [volume, { device }] = [volumeEpoch(one), one.status];
    const isSync = one.spec.sync === true;
    const isDrafted = deviceReportOn(group.node, one, facts)?.drafted === (isSync ? 'device' : 'directory');
    const isDue = isSync !== (device !== undefined) && isDrafted;
    if (isDue && blockingHold('switchMirror', scopeOfData(group.volumes, rowsOf(view))) === undefined)
      return [{ kind: 'volume.switch', volume, isSync }];
    const change = nextMirrorChange(one, { group, chosen }, facts);
    return device === undefined || change === undefined
      ? []
      : [{ kind: 'volume.mirror', volume, link: device.link, change }];
  });
}

function nextMirrorChange(
  volume: Volume,
  { group, chosen }: { readonly group: VolumeGroup; readonly chosen: string | undefined },
  facts: VolumeFacts,
): MirrorChange | undefined {
  const { device, mirror } = volume.status;
  if (device?.isSpoiled === true) return undefined; // M6
  if (mirror?.state === 'current' && deviceReportOn(group.node, volume, facts)?.spoiledIn === device?.link)
    return { kind: 'spoil' };
  const [owner, other] = [linkPhaseOn(group.node, volume, facts), linkPhaseOn(mirror?.node, volume, facts)];
  if (mirror === undefined || owner === undefined || owner === 'failed' || owner === 'idle') return undefined; // S1
  if (owner === 'closed') {
    // The controller asks only if the mirror was not promoted. It still may be, once it has reported.
    const target = losslessTargetOf(group.volumes);
    const { view } = facts;
    const isSilent = (other ?? 'idle') === 'idle';
    const isAwaited = target !== undefined && isSilent && !isDown(target, view);
    if (isAwaited || view.nodes.get(group.node)?.status.leaving === true) return undefined;
    const row = view.nodes.get(currentMirrorOf(volume) ?? '');
    // Without a report on its image, only the agent's own directory is known.
    const isUnsure =
      isSilent || other === 'failed'
        ? row !== undefined && (volume.spec.disk !== undefined || !canWriteThrough(row))
        : mayLackWrites(volume, facts);
    const hasCrashed = row !== undefined && deviceReportOn(group.node, volume, facts)?.isSuspect === true;
    return { kind: isUnsure || hasCrashed ? 'renew' : 'release' }; // M7, M8
  }
  if (owner === 'broken') return { kind: 'release' };
  if (chosen !== undefined && chosen !== mirror.node) return { kind: 'pair', node: chosen };
  if (mirror.state === 'current') return undefined;
  if (owner === 'complete' && other === 'complete') return { kind: 'state', state: 'current' }; // M1
  const state = owner === 'ready' ? 'missing' : 'syncing';
  return state === mirror.state ? undefined : { kind: 'state', state };
}

/**
 * The node that should be the mirror of the group (S2). The present one stays unless another is better in
 * something that matters.
 */
function chooseMirror(
  group: VolumeGroup,
  facts: VolumeFacts,
  spareBytesOf: SpareBytesOf,
): string | undefined {
  const { view, states } = facts;
  const volumes = group.volumes.filter(({ status }) => status.device !== undefined);
  const present =
    volumes.map(currentMirrorOf).find(Boolean) ??
    volumes.map(({ status }) => status.mirror?.node).find(Boolean);
  // One that has just returned gets the time to connect.
  const isBack = volumes.every((one) => (linkPhaseOn(present, one, facts) ?? 'failed') !== 'failed');
  const patienceMs = mirrorLimits.replaceMs * (isBack ? 2 : 1);
  const stateMsOf = ({ status }: Volume): number =>
    Math.abs(states.wallMs() - Date.parse(status.mirror?.since ?? ''));
  const isOverdue = volumes.some(
    (one) =>
      one.status.mirror?.state === 'missing' &&
      one.status.mirror.node === present &&
      stateMsOf(one) > patienceMs,
  );
  const capacityOn = (node: string, volume: Volume): number =>
    deviceReportOn(node, volume, facts)?.capacityBytes ?? 0;
  // After a boot, its container engine may start later than its agent.
  const isSettling = volumes.some(
    (one) => currentMirrorOf(one) === undefined || stateMsOf(one) < mirrorLimits.replaceMs,
  );
  const hasSpace = (name: string): boolean =>
    volumes.every(({ spec: { disk } }) => {
      const dueBytes = volumes
        .filter(({ spec }) => spec.disk === disk)
        .reduce(
          (sum, one) => sum + (capacityOn(group.node, one) || (one.spec.size ?? 0)) - capacityOn(name, one),
          0,
        );
      return (
        ((disk === undefined ? spareBytesOf(name) : spareBytesOn(disk, name, states)) ?? Infinity) >= dueBytes
      );
    });
  const isEligible = (node: Node): boolean => {
    const {
      metadata: { name },
      spec,
      status,
    } = node;
    const isUp = status.state === 'ready' && status.leaving !== true && states.current.has(name);
    const obstacle =
      obstacleToImages(node, volumes, rowsOf(view)) ??
      placeProblem(node) ??
      obstacleInDisks(node, disksOf(group.volumes));
    return (
      name !== group.node && isUp && spec.drain === undefined && obstacle === undefined && hasSpace(name)
    );
  };
  const scoreOf = (node: Node): number => {
    const {
      metadata: { name },
      spec,
      status,
    } = node;
    const isHolder = holdersOf(group).includes(name);
    return scoreByPriority([
      name !== present || (!isOverdue && spec.drain === undefined),
      canRun(group, name, view) || (name === present && isSettling),
      isHolder || !isMixed(group),
      name === present,
      canWriteThrough(node),
      status.arch === view.nodes.get(group.node)?.status.arch,
      !isHolder,
      isTrustedWith(group, name, view),
    ]);
  };
  return [...view.nodes.values()]
    .filter((node) => node.metadata.name === present || isEligible(node))
    .sort((a, b) => scoreOf(b) - scoreOf(a))[0]?.metadata.name;
}
