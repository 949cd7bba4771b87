// Derives the *orders* of each node from the state and the reports: the groups that it owns or holds, and the
// data that it may discard (src/protocol/agent/volume-orders.ts). Orders are a complete desired state, and
// ../feed.ts sends them whenever they change.
//
// Discarding is the step that could destroy data, so it has these rules:
//
// D1. A node discards a copy only while the owner serves the volume and each holder has a current copy. That
//     includes the owner, which has a copy if it was a holder until a restore or an import.
// D2. A former owner discards its directory only while the new owner serves the volume. Until then, no
//     replica can start on that directory, because none is assigned its epoch.
// D3. A discarded copy is removed at once only if nothing suggests that it is the last intact one of its
//     generation.
// D4. The directory of a volume that starts empty is set aside at once, or its node might take it for the new
//     one.
// D5. The directory of a former owner is also set aside while the new owner lacks the volume. It may be the
//     last data, and a restore needs it in the history.

import type { Volume } from '../../../model/objects.ts';
import { mountsVolume } from '../../../model/services/volumes.ts';
import { copyTaskIdOf } from '../../../model/volumes/backups.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { isCache, policyOf } from '../../../model/volumes/policy.ts';
import type { GroupOrder, VolumeOrders } from '../../../protocol/agent/volume-orders.ts';
import { withField } from '../../../server/state/with-field.ts';
import { copyLimits } from '../limits.ts';
import {
  backsUpOnOwner,
  volumeEpoch,
  hasCurrentCopy,
  isCopied,
  isDown,
  isMissing,
  isServed,
  type VolumeFacts,
} from './copies.ts';
import { deviceOrdersOf } from './device-orders.ts';
import { mayBeAhead } from './faults.ts';
import { groupsIn } from './groups.ts';
import { keepersOf } from './keepers.ts';
import { keptTransfersOf } from './kept-transfers.ts';
import { damageOf } from './notices.ts';
import { copyIn, directoryIn } from './states.ts';
import { membersAwaitingVersion } from './version-members.ts';

export type CopyOrders = Pick<
  VolumeOrders,
  'groups' | 'paths' | 'discard' | 'endangered' | 'disks' | 'devices' | 'awaitingVersion' | 'keptTransfers'
>;

/** By node. Nodes without orders are absent. */
export function ordersByNode(facts: VolumeFacts): ReadonlyMap<string, CopyOrders> {
  const orders = new Map<string, CopyOrders>();
  const of = (node: string): CopyOrders => {
    const own = orders.get(node) ?? { groups: [], discard: [] };
    orders.set(node, own);
    return own;
  };
  for (const { metadata, spec } of facts.view.nodes.values())
    if (spec.disks !== undefined) of(metadata.name).disks = [...spec.disks];
  for (const group of [...groupsIn(facts.view), ...groupsBeingFilled(facts)]) {
    const order = groupOrderOf(group, facts);
    const targets = group.volumes.flatMap(({ status }) => status.operation?.to ?? []);
    const concerned = new Set([group.node, ...holdersOf(group), ...targets]);
    for (const node of concerned) of(node).groups.push({ ...order, keepers: keepersOf(group, facts) });
    for (const [node, device] of deviceOrdersOf(group, facts)) (of(node).devices ??= []).push(device);
    const withData = group.volumes.flatMap(({ metadata }) => facts.states.named(metadata.name));
    for (const node of new Set(withData.map((one) => one.node))) {
      if (targets.includes(node)) continue;
      const unneeded = group.volumes.filter((volume) => isUnneeded(volume, node, group, facts));
      for (const volume of unneeded) {
        const fate = fateOfDiscardedCopy(volume, node, group, facts);
        const discard = { ...discardOrderOf(volume), ...(fate !== undefined && { fate }) };
        of(node).discard.push(discard);
      }
      // Without an origin, the node keeps even a directory that has left for a move.
      for (const volume of group.volumes.filter(
        (one) => !concerned.has(node) && mayHaveLastDirectory(one, node, facts),
      ))
        of(node).discard.push(volumeEpoch(volume));
    }
  }
  for (const volume of facts.view.table('volume').values()) {
    const { phase, abandonedEpoch } = volume.status;
    if (phase === 'ready' || abandonedEpoch === undefined) continue;
    const order = { ...discardOrderOf(volume), epoch: abandonedEpoch + 1 };
    for (const { node, kind, uid, epoch } of facts.states.named(order.name))
      if (kind === 'directory' && uid === order.uid && epoch <= abandonedEpoch) of(node).discard.push(order); // D4
  }
  for (const { metadata, status } of facts.view.table('volume').values()) {
    if (status.original?.view === undefined || status.original.source.kind !== 'path') continue;
    const { app, node, source, isFile = false, isMove, readAt, marks, view } = status.original;
    const [{ name, uid }, isUsed] = [metadata, status.usedBy.length > 0];
    (of(node).paths ??= []).push({
      name,
      uid,
      app,
      node,
      path: source.path,
      isFile,
      view,
      isUsed,
      readAt,
      ...(isMove && { isMove }),
      ...(marks && { marks }),
    });
  }
  for (const [node, { kept }] of facts.states.current) {
    const endangered = [
      ...new Set(kept.filter(({ name }) => isEndangered(name, facts)).map(({ uid }) => uid)),
    ];
    if (endangered.length > 0) of(node).endangered = endangered.sort();
  }
  for (const transfer of keptTransfersOf(facts))
    for (const node of new Set([transfer.from, transfer.to])) (of(node).keptTransfers ??= []).push(transfer);
  const awaiting = membersAwaitingVersion(facts.view);
  for (const node of awaiting.length === 0 ? [] : facts.view.nodes.values())
    of(node.metadata.name).awaitingVersion = awaiting;
  return orders;
}

function isEndangered(name: string, { view, states }: VolumeFacts): boolean {
  const volume = view.table('volume').get(name);
  if (volume === undefined) return false;
  return (
    isDown(volume.status.node ?? '', view) ||
    isMissing(volume, states) ||
    damageOf(volume, states) !== undefined
  );
}

/** Volumes that get their first data from a restore or an import. */
const groupsBeingFilled = ({ view }: VolumeFacts): readonly VolumeGroup[] =>
  [...view.table('volume').values()].flatMap((volume) => {
    const { phase, operation } = volume.status;
    return phase === 'ready' || operation === undefined
      ? []
      : [{ node: operation.to, volumes: [volume], users: [] }];
  });

/** Whether someone waits for its next copy. That then has only the rate limit which a spec sets. */
const isAwaited = ({ status: { operation, tasks = [] } }: Volume): boolean =>
  operation?.kind === 'move' ||
  tasks.some(({ kind, isScheduled, isPlaced }) => kind !== 'test' && !isScheduled && !isPlaced);

function groupOrderOf(group: VolumeGroup, { view, states }: VolumeFacts): GroupOrder {
  const { node: owner, volumes } = group;
  const copied = volumes.filter(isCopied);
  const defaults = volumes.some(isAwaited)
    ? { megabytesPerSecond: copyLimits.unlimitedMegabytesPerSecond }
    : {};
  const policies = (copied.length > 0 ? copied : volumes).map(({ spec }) =>
    policyOf({ ...defaults, ...spec }),
  );
  const strictest = (field: 'everySeconds' | 'pauseSeconds' | 'megabytesPerSecond'): number =>
    Math.min(...policies.map((policy) => policy[field]));
  const targets = volumes.flatMap(({ status: { operation } }) =>
    operation?.kind === 'move' ? operation.to : [],
  );
  const copyTasks = volumes
    .flatMap(({ status }) => status.tasks ?? [])
    .flatMap((task) => {
      if (task.kind === 'copy') return task.id;
      const isWaiting = task.kind === 'backup' && task.isPlaced !== true;
      return isWaiting && holdersOf(group).length > 0 && !backsUpOnOwner(group, view)
        ? copyTaskIdOf(task)
        : [];
    });
  const verifyTasks = volumes.flatMap(
    ({ status }) => status.tasks?.find(({ kind }) => kind === 'verify')?.id ?? [],
  );
  const { id: fence, spared } = volumes[0]?.status.fence ?? {};
  return {
    owner,
    volumes: volumes.map(volumeOrderOf),
    holders: [...new Set([...holdersOf(group), ...targets])].flatMap((node) => {
      const address = view.nodes.get(node)?.status.address;
      const port = states.current.get(node)?.port;
      return address === undefined ? [] : [{ node, address, ...(port !== undefined && { port }) }];
    }),
    everySeconds: strictest('everySeconds'),
    pauseSeconds: strictest('pauseSeconds'),
    megabytesPerSecond: strictest('megabytesPerSecond'),
    ...(fence !== undefined && { fence }),
    ...(spared !== undefined && { spared: sparedOrderOf(group, spared) }),
    copyTasks: [...new Set(copyTasks)],
    ...(verifyTasks.length > 0 && { verifyTasks: [...new Set(verifyTasks)] }),
  };
}

function sparedOrderOf({ volumes, users }: VolumeGroup, spared: readonly string[]): GroupOrder['spared'] {
  const isSpared = ({ metadata: { name } }: Volume): boolean =>
    users.some(({ metadata, spec }) => spared.includes(metadata.name) && mountsVolume(spec, name));
  return { users: [...spared], volumes: volumes.filter(isSpared).map(({ metadata }) => metadata.uid) };
}

function volumeOrderOf(volume: Volume): GroupOrder['volumes'][number] {
  const { exclude, keepBeforeRollout } = policyOf(volume.spec);
  const { operation } = volume.status;
  return {
    ...discardOrderOf(volume),
    isCopied: isCopied(volume),
    exclude,
    keepBeforeRollout,
    ...((volume.spec.keepBeforeRollout ?? 0) > 0 && { isKeepRequired: true }),
    ...(isCache(volume) && { isCache: true }),
    ...(volume.spec.disk !== undefined && { disk: volume.spec.disk }),
    ...(operation !== undefined && { operation: withField(operation, 'version', undefined) }),
  };
}

const discardOrderOf = ({
  metadata: { name, uid },
  status: { epoch, origin },
}: Volume): CopyOrders['discard'][number] => ({
  name,
  uid,
  epoch: Math.max(epoch, 1), // A pending volume has none yet.
  ...(origin !== undefined && { origin }),
});

/**
 * Whether `node` must keep its copy or may remove it at once (D3). Neither applies to a copy that is behind:
 * it may be from before a collapse that no other holder has seen.
 */
function fateOfDiscardedCopy(
  volume: Volume,
  node: string,
  group: VolumeGroup,
  { states }: VolumeFacts,
): CopyOrders['discard'][number]['fate'] {
  const copy = copyIn(states.current.get(node), volume.metadata);
  if (copy === undefined) return undefined;
  if (damageOf(volume, states) !== undefined) return 'keep';
  const hasSame = (holder: string): boolean => {
    const other = copyIn(states.current.get(holder), volume.metadata);
    return other !== undefined && compareGenerations(other, copy) === 0;
  };
  return isCopied(volume) && holdersOf(group).some(hasSame) ? 'remove' : undefined;
}

/** Whether a former owner has a directory that may be the last version of the volume (D5). */
function mayHaveLastDirectory(volume: Volume, node: string, { view, states }: VolumeFacts): boolean {
  const state = states.current.get(node);
  const isOutdated = (directoryIn(state, volume.metadata)?.epoch ?? Infinity) < volume.status.epoch;
  const hasCopy = copyIn(state, volume.metadata) !== undefined;
  return isOutdated && !hasCopy && isMissing(volume, states) && !isUnconfirmed(volume, view.clusterId);
}

/** Whether `node` may discard its copy or its former directory of the volume (D1, D2). */
function isUnneeded(
  volume: Volume,
  node: string,
  group: VolumeGroup,
  { view, states }: VolumeFacts,
): boolean {
  const { metadata, status } = volume;
  const holders = holdersOf(group);
  if (status.phase !== 'ready' || isUnconfirmed(volume, view.clusterId)) return false;
  if ((holders.includes(node) && isCopied(volume)) || mayBeAhead(volume, node, { view, states }))
    return false;
  const state = states.current.get(node);
  const copy = copyIn(state, metadata);
  if (copy === undefined) {
    const isOutdated = (directoryIn(state, metadata)?.epoch ?? Infinity) < status.epoch;
    return isOutdated && isServed(group, states); // D2
  }
  const isReplaced = holders.length > 0 && holders.every((one) => hasCurrentCopy(group, one, states));
  return copy.epoch <= status.epoch && isServed(group, states) && (isReplaced || !isCopied(volume)); // D1
}
