// The rules of synchronous volumes. With DRBD, the owner's kernel also writes each block to a *mirror* on
// another node. The Raft log is the arbiter between the two: it records whether the mirror is *current*,
// which means that it has every synced write. The leader applies these rules in
// src/features/volumes/control/mirrors.ts, and the agents in agent/volumes/devices/. Loads without zod.
//
// A *link* is one attempt to make the mirror current. An owner that has reported a link as complete is
// *bound* to it: when that connection ends, its kernel holds all writes, and nothing connects it again.
//
// M1. A mirror becomes current only in a link to which the owner is bound, and only once it has flushed what
//     the resync wrote.
// M2. A bound owner acknowledges a write that the mirror lacks only in a later link, and the log entry that
//     begins that link ends `current`. The exception is an I/O error of the mirror, after which the owner
//     writes on until its agent has frozen it. That mirror no longer offers its image, and the owner records
//     the error, too.
// M3. A mirror is promoted without a user only while it is current. The log entry that promotes it begins a
//     link, too, with the roles swapped.
// M4. Each of these log entries names the link that it was decided on. So if the owner asks to continue (M2)
//     while the mirror is promoted (M3), only one of the two succeeds.
// M5. An owner without an acknowledged fence may write without a quorum. While it is down, older data takes
//     its place only if a user says that it is off: by `force`, or by removing the node.
// M6. An owner whose disk fails goes on writing to its current mirror, and may be unable to record that. So
//     the log does, and then only a new epoch ends that link.
// M7. DRBD does not wait until the mirror has flushed, so only a *write-through* image has every synced write
//     after a power cut. Any other mirror counts as stale once its machine has restarted. If the owner then
//     continues, the mirror's image is set aside, after a fresh copy. Until then, a user can fail over to it.
// M8. A crash can wipe out both records of M2, and nothing then shows that the mirror lacks writes. So one
//     that has crashed is promoted with a new device, which makes the former owner set its image aside.
//     Likewise, a crash can hide the error of M6, so a current mirror sets its image aside if an owner that
//     has crashed continues.
// M9. Without `weakSync`, a volume gets no image on a disk that is known not to be write-through. That takes
//     nothing away: a volume that has such an image, as from release 0.5.0, keeps its mirror and has a warning.

import { agentSupports } from '../capabilities.ts';
import { supportedLevel } from '../level.ts';
import type { Node, Volume } from '../objects.ts';
import { obstacleInWitness } from '../scheduling/witness.ts';
import { defaultPlace } from './places.ts';
import { isCacheAt } from './policy.ts';
import type { VolumeSpec } from './spec-schema.ts';

export const mirrorLimits = {
  /** A volume is nearly full from this share of its space or inodes. */
  fullPercent: 90,
  /** An owner that has lost its mirror and has not asked to continue for this long has lost the leader, too. */
  silenceMs: 2_500,
  /** A mirror that is missing for this long is replaced. A reboot should be quicker. */
  replaceMs: 60_000,
  /** How long a resync waits for a fresh copy. */
  copyMs: 30_000,
} as const;

export const weaknessCharsMax = 1_024;

/** The feature level of `weakSync`, from which M9 holds. */
export const weakSyncLevel = 6;

export const weakSyncHint = 'set `weakSync: true` to accept that';

/** Follows the name of a mirror in messages (M8). */
export const crashedMirrorText =
  'which has crashed, and lacks the last writes if its disk failed just before';

/** The node that has every synced write of the volume, besides its owner. */
export const currentMirrorOf = ({ status: { mirror } }: Volume): string | undefined =>
  mirror?.state === 'current' ? mirror.node : undefined;

/** The node on which the volumes of a group would continue without losing a synced write. Caches start empty. */
export function losslessTargetOf(
  volumes: readonly Volume[],
  level: number = supportedLevel,
): string | undefined {
  const [first, ...others] = volumes.filter((one) => !isCacheAt(level, one)).map(currentMirrorOf);
  return others.every((node) => node === first) ? first : undefined;
}

/** Whether the owner of a synchronous volume may go on writing while it is cut off (M5). */
export const mayWriteUnseen = ({ status: { device, fence } }: Volume): boolean =>
  device !== undefined && fence?.acknowledged !== true;

/** Whether an image in the agent's directory would be write-through (M7). */
export const canWriteThrough = (node: Node): boolean =>
  agentSupports(node, 'level5') &&
  obstacleToSync(node) === undefined &&
  node.status.sync?.weakness === undefined;

/** Why the node can be neither the owner nor the mirror of a synchronous volume. */
export function obstacleToSync(node: Node): string | undefined {
  const { sync } = node.status;
  const problem = sync === undefined ? 'its agent is too old; upgrade it' : sync.problem;
  return (
    obstacleInWitness(node) ??
    (problem && `${node.metadata.name} cannot have synchronous volumes: ${problem}`)
  );
}

type SyncSettings = Pick<VolumeSpec, 'sync' | 'weakSync' | 'disk'>;

/** The places that must be write-through for volumes with these settings (M9). */
export const writeThroughPlacesOf = (specs: readonly SyncSettings[], level: number): string[] => [
  ...new Set(
    specs
      .filter(({ sync, weakSync }) => level >= weakSyncLevel && sync === true && weakSync !== true)
      .map(({ disk = defaultPlace }) => disk),
  ),
];

/** Why one of these places of the node is not write-through, with both ways out. */
export function obstacleInWeakness(node: Node | undefined, places: readonly string[]): string | undefined {
  const { weakness: own, weakDisks = [] } = node?.status.sync ?? {};
  const weakness = places
    .map((place) => (place === defaultPlace ? own : weakDisks.find(({ name }) => name === place)?.weakness))
    .find(Boolean);
  return (
    weakness &&
    `on ${node?.metadata.name}, \`sync\` could lose writes in a power cut, since ${weakness}, or ${weakSyncHint}`
  );
}

/** Why the node may get no image of these volumes (M9). `rows` finds the nodes that have them now. */
export function obstacleToImages(
  node: Node,
  volumes: readonly Volume[],
  rows: { readonly level: number; get(table: 'node', name: string): Node | undefined },
): string | undefined {
  const placesOf = ({ spec }: Volume): string[] => writeThroughPlacesOf([spec], rows.level);
  const isWeakAlready = (volume: Volume): boolean =>
    volume.status.device !== undefined &&
    [volume.status.node, volume.status.mirror?.node].some(
      (name = '') => obstacleInWeakness(rows.get('node', name), placesOf(volume)) !== undefined,
    );
  return (
    obstacleToSync(node) ??
    obstacleInWeakness(node, volumes.filter((one) => !isWeakAlready(one)).flatMap(placesOf))
  );
}
