// Finds the *survivors* of a volume: the directories and copies with its name on all connected nodes. After a
// restore of the cluster, they may be later than the state knows. The recovery, the failover and the creation
// of a volume ask here, so that none of them passes over later data.
//
// S1. Data with another uid counts only if the former cluster made it, the state has no confirmed data, and
//     no node has the volume's uid.
// S2. A directory on which no program has started is not data, unless the volume is ready.
// S3. A directory that a failover has given up is not data either, and the leader waits for no node that may
//     have one.

import type { Node, Volume } from '../../../model/objects.ts';
import { isInherited, isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import type { VolumeFacts } from './copies.ts';
import type { Survivor } from './states.ts';

/**
 * The survivors, which all have one uid. The latest epoch comes first, and within it directories before
 * copies, and the owner before other nodes.
 */
export function survivorsOf(volume: Volume, { view, states }: VolumeFacts): readonly Survivor[] {
  const { metadata, status } = volume;
  const isReady = status.phase === 'ready';
  const rank = ({ kind, node }: Survivor): number => (kind === 'copy' ? 0 : 2) + Number(node === status.node);
  const all = states
    .named(metadata.name)
    .filter(({ uid, isNew, epoch }) => !isNew || (isReady && uid === metadata.uid && epoch === status.epoch)) // S2
    .filter(({ uid, epoch }) => uid !== metadata.uid || epoch > (status.abandonedEpoch ?? 0)) // S3
    .toSorted((a, b) => b.epoch - a.epoch || rank(b) - rank(a));
  const own = all.filter(({ uid }) => uid === metadata.uid);
  if (own.length > 0 || (isReady && !isUnconfirmed(volume, view.clusterId))) return own;
  const isDeleted = ({ node, uid }: Survivor): boolean =>
    states.isDeleted(uid) ||
    view.nodes.get(node)?.status.deletedVolumes?.some((one) => one.uid === uid) === true;
  const foreign = all.filter((one) => isInherited(one.uid, view.clusterId) && !isDeleted(one)); // S1
  const uid = (foreign.find(({ kind }) => kind === 'directory') ?? foreign[0])?.uid;
  return foreign.filter((one) => one.uid === uid);
}

/** The best survivor, if the state does not know of it. */
export function unknownLaterData(volume: Volume, facts: VolumeFacts): Survivor | undefined {
  const { metadata, status } = volume;
  const [best, second] = survivorsOf(volume, facts);
  if (best === undefined || best.uid !== metadata.uid || best.epoch > status.epoch) return best;
  // An operator may have put data into the directory that the agent is creating.
  const isBeingCreated = best.kind === 'directory' && best.node === status.node && second === undefined;
  return status.phase === 'ready' || isBeingCreated ? undefined : best;
}

/** The nodes that are not down, and whose report has not arrived. */
export const unreportedNodes = ({ view, states }: VolumeFacts): readonly string[] =>
  [...view.nodes.values()]
    .filter((node) => node.status.state !== 'down')
    .map(({ metadata }) => metadata.name)
    .filter((node) => !states.current.has(node));

/**
 * A node of the former cluster that may have data of a volume that is not ready. One that is down counts only if that cluster knew
 * the volume, or a single dead node would block all new volumes.
 */
export function awaitedNode(volume: Volume, facts: VolumeFacts): string | undefined {
  const { metadata } = volume;
  const { clusterId, nodes } = facts.view;
  if (volume.status.abandonedEpoch !== undefined && !isUnconfirmed(volume, clusterId)) return undefined; // S3
  const unreported = unreportedNodes(facts);
  const mayHaveData = ({ metadata: { name, uid }, status }: Node): boolean =>
    isInherited(uid, clusterId) &&
    (status.state === 'down' ? isInherited(metadata.uid, clusterId) : unreported.includes(name));
  return [...nodes.values()].find(mayHaveData)?.metadata.name;
}

/** Whether an empty directory may become `volume`. */
export const mayBeCreated = (volume: Volume, facts: VolumeFacts): boolean =>
  unknownLaterData(volume, facts) === undefined && awaitedNode(volume, facts) === undefined;
