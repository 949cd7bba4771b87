// Describes the protection of synchronous volumes, for their status, alerts and forecasts. It decides nothing. Pure.

import { MiB } from '../../../lib/limits.ts';
import type { Volume } from '../../../model/objects.ts';
import { exactSize } from '../../../model/quantity.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { chooseTarget } from '../../../model/volumes/failover-choice.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import {
  currentMirrorOf,
  losslessTargetOf,
  mirrorLimits,
  obstacleToImages,
  weakSyncHint,
} from '../../../model/volumes/mirrors.ts';
import { disksOf, obstacleInDisks } from '../../../model/volumes/places.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { VolumeFacts } from './copies.ts';
import { planFailover } from './failover-plan.ts';
import { groupIn } from './groups.ts';
import { deviceReportOn, linkPhaseOn } from './mirror-facts.ts';

/** A hint names the obstacles of at most this many nodes. */
const namedNodesMax = 3;

/** Whether a failover would be accepted after the loss of the owner, and would keep every synced write of the group. */
export function losesNothing(group: VolumeGroup, facts: VolumeFacts): boolean {
  if (losslessTargetOf(group.volumes) === undefined) return false;
  const target = chooseTarget(planFailover(group, group.volumes[0]?.metadata.name ?? '', facts, true));
  return typeof target !== 'string' && target.mirror === 'current';
}

interface MirrorGap {
  /** Follows the name of the volume. */
  readonly text: string;
  /** The mirror is being made, and nothing is in its way. */
  readonly isClosing?: boolean;
  /** Absent if the gap closes by itself. */
  readonly hint?: string | undefined;
}

/** Why a volume with `sync` has no current mirror. */
export function mirrorGapOf(volume: Volume, facts: VolumeFacts): MirrorGap | undefined {
  const { view, states } = facts;
  const { metadata, spec, status } = volume;
  const { node: owner = '', mirror } = status;
  if (spec.sync !== true || status.phase !== 'ready' || mirror?.state === 'current') return undefined;
  const failing = [owner, mirror?.node ?? ''].find((node) =>
    states.current.get(node)?.warnings.some(({ uid }) => uid === metadata.uid),
  );
  const hint =
    failing && `fix the problem that ${failing} reports in \`orion describe volume ${metadata.name}\``;
  if (mirror === undefined) {
    const row = view.nodes.get(owner);
    const obstacle = row && obstacleToImages(row, [volume], rowsOf(view));
    if (obstacle === undefined)
      return {
        text: 'is not synchronous until the switch to `sync` has ended',
        hint,
        isClosing: hint === undefined,
      };
    return {
      text: 'is not synchronous',
      hint: `${obstacle}; or run \`orion volume move ${metadata.name} NODE\``,
    };
  }
  if (mirror.node === undefined) return { text: 'has no mirror', hint: hint ?? nodeHint(volume, facts) };
  if (mirror.state === 'syncing')
    return { text: `has a mirror on ${mirror.node} that is still catching up`, isClosing: true };
  const isUp = view.nodes.get(mirror.node)?.status.state === 'ready';
  return {
    text: `is not connected to its mirror on ${mirror.node}`,
    hint: isUp
      ? hint
      : [
          `bring ${mirror.node} back`,
          ...obstaclesOfOthers(volume, facts).filter(Boolean).slice(0, namedNodesMax),
        ].join('; '),
  };
}

/** For each node without a role: why it cannot be the mirror, apart from its free space. */
function obstaclesOfOthers(volume: Volume, { view }: VolumeFacts): readonly (string | undefined)[] {
  const { volumes } = groupIn(view, volume);
  return workersOf(view.nodes.values())
    .filter(({ metadata: { name } }) => name !== volume.status.node && name !== volume.status.mirror?.node)
    .map((node) => {
      const { name } = node.metadata;
      if (node.status.state !== 'ready') return `bring ${name} back`;
      if (node.spec.drain !== undefined) return `${name} is drained`;
      return obstacleToImages(node, volumes, rowsOf(view)) ?? obstacleInDisks(node, disksOf(volumes));
    });
}

/** The leader chooses a mirror only once the owner is ready for it. */
function nodeHint(volume: Volume, facts: VolumeFacts): string | undefined {
  const obstacles = obstaclesOfOthers(volume, facts);
  if (obstacles.every(Boolean)) return obstacles.slice(0, namedNodesMax).join('; ') || 'add a node';
  if (linkPhaseOn(volume.status.node, volume, facts) !== 'ready') return undefined;
  return `another node needs ${exactSize(volume.spec.size ?? 0)} of free space on a working disk`;
}

export const gapText = ({ text, hint }: MirrorGap): string =>
  hint === undefined ? text : `${text}: ${hint}`;

export const usedPercentOf = (volume: Volume, facts: VolumeFacts): number | undefined =>
  volume.status.device && deviceReportOn(volume.status.node, volume, facts)?.usedPercent;

export const fullText = (percent: number): string =>
  `is ${percent} % full: raise its \`size\`, or delete files`;

/**
 * Why a current mirror may lack synced writes after a power cut (M7 of src/model/volumes/mirrors.ts). The
 * roles can swap, so both nodes count. Empty if the user has accepted that.
 */
function weaknessesOf(volume: Volume, facts: VolumeFacts): readonly string[] {
  const mirror = volume.spec.weakSync === true ? undefined : currentMirrorOf(volume);
  return (mirror === undefined ? [] : [volume.status.node ?? '', mirror]).flatMap((node) => {
    const weakness = deviceReportOn(node, volume, facts)?.weakness;
    return weakness === undefined ? [] : `on ${node}, ${weakness}`;
  });
}

const weakerPromise =
  'after a power cut of both nodes, its mirror may lack the last synced writes, so it waits for its own node';

/** A `passing` one ends by itself. */
export type VolumeWarning = string | { readonly passing: string };

export function mirrorWarnings(volume: Volume, facts: VolumeFacts): readonly VolumeWarning[] {
  const { sync, size = Infinity } = volume.spec;
  if (sync !== true) return [];
  const gap = mirrorGapOf(volume, facts);
  const percent = usedPercentOf(volume, facts) ?? 0;
  const { capacityBytes = 0 } = deviceReportOn(volume.status.node, volume, facts) ?? {};
  const isLarger = volume.status.device !== undefined && capacityBytes >= size + 2 * MiB; // An image is rounded up.
  return [
    ...(gap === undefined
      ? []
      : [gap.isClosing === true ? { passing: `it ${gap.text}` } : `it ${gapText(gap)}`]),
    ...weaknessesOf(volume, facts)
      .slice(0, 1)
      .map((weakness) => `${weakerPromise}: ${weakness}, or ${weakSyncHint}`),
    ...(percent >= mirrorLimits.fullPercent ? [`it ${fullText(percent)}`] : []),
    ...(isLarger
      ? [`it is larger than its \`size\`, and never shrinks: set \`size: ${exactSize(capacityBytes)}\``]
      : []),
  ];
}
