// Defines `VolumeFacts`, the input of all decisions in this directory, and the small questions about groups
// and their copies that several of those decisions ask.

import type { Assignment, Node, Volume } from '../../../model/objects.ts';
import type { Fenced } from '../../../model/preconditions.ts';
import { freeCapacityOf, lastingFilters, misfit } from '../../../model/scheduling/fit.ts';
import { assumingPaths } from '../../../model/scheduling/paths.ts';
import { isWitness, workersOf } from '../../../model/scheduling/witness.ts';
import { mayEntrust } from '../../../model/security/node-trust.ts';
import type { VolumeEpoch } from '../../../model/services/volume-schema.ts';
import type { CopyCommand } from '../../../model/volumes/copy-commands.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { policyOf } from '../../../model/volumes/policy.ts';
import type { MeasuredMemory } from '../../../server/control/scheduler/load.ts';
import { Privileges } from '../../../server/state/privileged.ts';
import type { View } from '../../../server/state/view.ts';
import { copyIn, directoryIn, type VolumeStates } from './states.ts';

/** The replicated state, and the agents' reports. */
export interface VolumeFacts {
  readonly view: View;
  readonly states: VolumeStates;
  /** Without it, only declared memory counts. */
  readonly memory?: MeasuredMemory | undefined;
  /** Only in a forecast, by node: the replicas that will have moved there by then. */
  readonly arrivals?: ReadonlyMap<string, readonly Assignment[]>;
}

type Unfenced<Command> = Command extends Fenced ? Omit<Command, 'fence'> : never;

/** A command that the controller proposes, once it has added its term. */
export type VolumeStep = Unfenced<CopyCommand> | Extract<CopyCommand, { kind: 'volume.startTask' }>;

export const volumeEpoch = ({ metadata: { name, uid }, status: { epoch } }: Volume): VolumeEpoch => ({
  name,
  uid,
  epoch,
});

export const isCopied = ({ spec }: Volume): boolean => policyOf(spec).copies > 0;

/** On a single machine the default of one copy cannot be met. That is no fault. */
export const expectsHolder = ({ spec }: Volume, view: View): boolean =>
  workersOf(view.nodes.values()).length > 1 || spec.copies !== undefined;

export const copiesWanted = ({ volumes }: VolumeGroup): number =>
  Math.max(...volumes.map(({ spec }) => policyOf(spec).copies));

export const canCopy = (node: Node): boolean => !isWitness(node);

/** Also true for a node that was deleted. */
export const isDown = (node: string, view: View): boolean =>
  (view.nodes.get(node)?.status.state ?? 'down') === 'down';

/** Whether the node meets the requirements of each user. Its state, a cordon and what runs there do not count, because they change. */
export function canRun({ users }: VolumeGroup, name: string, view: View): boolean {
  const node = view.nodes.get(name);
  if (node === undefined) return false;
  const free = freeCapacityOf(node, []);
  const assumed = assumingPaths(node, users);
  return users.every((user) => misfit(user, assumed, free, lastingFilters) === undefined);
}

/** False if the group has privileged data, and the node is not trusted. Only a preference: a copy there is better than none. */
export const isTrustedWith = ({ volumes }: VolumeGroup, node: string, view: View): boolean =>
  mayEntrust(view, node) ||
  Privileges.in(view).protectionOfVolumes(volumes.map(({ metadata }) => metadata.name)) === undefined;

/** Whether the owner is connected, and can use each volume in its current epoch. */
export function isServed({ node, volumes }: VolumeGroup, states: VolumeStates): boolean {
  const state = states.current.get(node);
  return volumes.every(
    (volume) =>
      directoryIn(state, volume.metadata)?.epoch === volume.status.epoch && !isMissing(volume, states),
  );
}

/** Whether the owner reports that it has no directory for the volume, and cannot make one. */
export function isMissing({ metadata, status }: Volume, states: VolumeStates): boolean {
  const missing = states.current.get(status.node ?? '')?.missing ?? [];
  return (
    status.phase === 'ready' &&
    missing.some(({ uid, epoch }) => uid === metadata.uid && epoch === status.epoch)
  );
}

/** Whether `node` is connected, and has a copy from the current epoch of each volume that is copied. */
export function hasCurrentCopy({ volumes }: VolumeGroup, node: string, states: VolumeStates): boolean {
  const state = states.current.get(node);
  return volumes
    .filter(isCopied)
    .every(({ metadata, status }) => copyIn(state, metadata)?.epoch === status.epoch);
}

/** Whether `node` has a copy that it is about to give up, and that must not count as a new one (H4 of holders.ts). */
export const isDiscarding = (group: VolumeGroup, node: string, states: VolumeStates): boolean =>
  group.volumes.some(isCopied) && !holdersOf(group).includes(node) && hasCurrentCopy(group, node, states);

/** Ranks a node by its advantages, of which each outweighs all later ones. */
export const scoreByPriority = (advantages: readonly boolean[]): number =>
  advantages.reduce((sum, one) => sum * 2 + Number(one), 0);

/**
 * Whether the owner is the first choice for all backups of the group that are due, so that they need no copy: only it has their target, or only
 * it is trusted with the secrets of the default one.
 */
export function backsUpOnOwner(group: VolumeGroup, view: View): boolean {
  const { node: owner, volumes } = group;
  const isOnlyTrusted = mayEntrust(view, owner) && !holdersOf(group).some((node) => mayEntrust(view, node));
  return volumes.every(({ spec: { backup }, status: { tasks = [] } }) => {
    if (backup === undefined || tasks.every(({ kind }) => kind !== 'backup')) return true;
    const { identity, missingOn = [] } = view.table('backupTarget').get(backup.to)?.status ?? {};
    if (identity?.node !== undefined) return identity.node === owner;
    return isOnlyTrusted && backup.isDefault === true && missingOn.every(({ node }) => node !== owner);
  });
}
