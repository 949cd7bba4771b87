// Decides which replicas have their agent keep the data of volumes before they start (agent/volumes/history/rollouts.ts).
//
// K1. They are the replicas of a rollout in progress, or of one that has completed with zero replicas. That includes members of an app
//     that mount nothing: a migration may reach its database over the network.
// K2. A revert, an undo, a restart and a change of values run a known program, and keep nothing. A restart that pulls the image does.
//     From level 4 on, so do the others if their program has never completed a rollout: it may be about to run for the first time.
// K3. A retry keeps its data too, which an earlier attempt may have migrated. So `since` names when the last good program was first
//     rolled out, and the agent spares the first generation after that.
// K4. The first replicas of an app that `orion start --protect` has just converted keep nothing. They run the program that wrote the
//     data, and a kept generation would be a third copy of it, after the original and the volume.
// K5. An update has kept the data itself, while the whole app was stopped. After a failover, that may be lost with its node.
// K6. From level 5 on, the order lists the earlier edits, so that the agent spares the data from before any other rollout for a week.
//     Replicas that may start another image without such a rollout, as in an undo or with `pull: always`, let the agent compare images.

import { agentSupports } from '../../../model/capabilities.ts';
import type { Assignment, Service, Volume } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { editsIn } from '../../../model/services/image-changes.ts';
import type { ImageId } from '../../../model/services/image-pin.ts';
import { isGood, originOf } from '../../../model/services/revert.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { groupsOf } from '../../../model/volumes/groups.ts';
import type { RolloutKeep } from '../../../model/volumes/keep-schema.ts';
import type { Overlay } from '../overlay.ts';
import { pinFor } from './image-pin.ts';
import { currentOf, hasSameRevision } from './revision.ts';

/** More than `keepBeforeRollout` and the failed attempts can have left. */
const editsMax = 32;

export function keepFor(overlay: Overlay, service: Service, node: string): Pick<Assignment['spec'], 'keep'> {
  if ((service.spec.volumes ?? service.spec.app) === undefined) return {};
  const row = currentOf(overlay, service);
  if (row === undefined) return {};
  const keep =
    overlay.level < 5
      ? keepAtLevel4(overlay, service, row, node)?.keep
      : keepWithImages(overlay, service, row, node);
  return keep === undefined ? {} : { keep };
}

/** K1 to K5. `users`: those of the group. */
function keepAtLevel4(
  overlay: Overlay,
  service: Service,
  row: RevisionRow,
  node: string,
): { readonly keep: RolloutKeep; readonly users: readonly Service[] } | undefined {
  if (isGood(row)) return undefined; // K1
  if (row.keptOn?.includes(node) === true || runsKnownProgram(overlay, row)) return undefined; // K2, K5
  const group = groupsOf(overlay).find(
    (one) => one.node === node && one.users.some(({ metadata }) => metadata.uid === service.metadata.uid),
  );
  const volumes = (group?.volumes ?? [])
    .filter(({ metadata }) => metadata.createdAt < row.time)
    .filter((volume) => originOf(row) > 1 || !isJustConverted(volume, row)) // K4
    .map(({ metadata: { name, uid } }) => ({ name, uid }));
  if (group === undefined || volumes.length === 0) return undefined;
  const times = group.users.flatMap(
    ({ metadata }) => goodSince(overlay.revisionsOf(metadata.name), row) ?? [],
  );
  return { keep: { volumes, rollout: row.time, since: times.toSorted()[0] ?? row.time }, users: group.users };
}

/** K6. */
function keepWithImages(
  overlay: Overlay,
  service: Service,
  row: RevisionRow,
  node: string,
): RolloutKeep | undefined {
  const counted = keepAtLevel4(overlay, service, row, node);
  if (counted !== undefined) return { ...counted.keep, edits: editsOf(overlay, counted.users) };
  if (service.spec.runtime !== 'container' || !agentSupports(overlay.get('node', node), 'level5'))
    return undefined;
  const lastImage = imageBefore(overlay, service, row, node);
  if (lastImage === undefined && service.spec.container?.pull !== 'always') return undefined;
  const volumes = volumesNextTo(overlay, service);
  if (volumes.length === 0) return undefined;
  const rollout = isGood(row) ? overlay.time : row.time;
  return { volumes, rollout, since: rollout, edits: [], isExpiring: true, ...(lastImage && { lastImage }) };
}

/** For {@link RolloutKeep}. `users`: those of a group. */
export const editsOf = (rows: Pick<Overlay, 'revisionsOf'>, users: readonly Service[]): string[] =>
  editsIn(users.map(({ metadata }) => rows.revisionsOf(metadata.name))).slice(-editsMax);

/** The image that has last run, unless a new replica of `row` cannot change it, or an update has just kept or restored the data. */
function imageBefore(
  overlay: Overlay,
  service: Service,
  row: RevisionRow,
  node: string,
): ImageId | undefined {
  if (activeUpdate(service)?.keptAt !== undefined) return undefined;
  if ((isGood(row) || row.keptOn !== undefined) && pinFor(row, node).pin !== undefined) return undefined;
  const { image } =
    overlay
      .revisionsOf(row.service)
      .findLast((one) => one.image !== undefined && (one !== row || isGood(row))) ?? {};
  return image && { id: image.nodes[node] ?? image.id, digests: image.digests };
}

/** The volumes of a service and of the other members of its app, also those that its first start has yet to create. */
function volumesNextTo(overlay: Overlay, service: Service): RolloutKeep['volumes'] {
  const { app } = service.spec;
  const members =
    app === undefined ? [service] : [...overlay.services()].filter(({ spec }) => spec.app === app);
  return [...new Set(members.flatMap(({ spec }) => volumeNamesOf(spec)))].flatMap((name) => {
    const uid = overlay.get('volume', name)?.metadata.uid;
    return uid === undefined ? [] : { name, uid };
  });
}

function runsKnownProgram(overlay: Overlay, current: RevisionRow): boolean {
  if (overlay.level < 4) return current.repeats !== undefined;
  const rows = overlay.revisionsOf(current.service);
  const known = new Set<number>();
  for (const [at, row] of rows.entries()) {
    const before = rows[at - 1];
    const changesOnlyValues =
      before !== undefined && row.changedValues !== undefined && hasSameRevision(before.spec, row.spec);
    if (isGood(row) || (changesOnlyValues && known.has(originOf(before)))) known.add(originOf(row));
  }
  return known.has(originOf(current));
}

/** The longest time between a conversion and the apply of the same command. */
const takeoverMs = 600_000;

const isJustConverted = ({ status: { original, results = [] } }: Volume, row: RevisionRow): boolean =>
  original !== undefined &&
  results.some(({ kind, time }) => kind === 'import' && Date.parse(row.time) - Date.parse(time) < takeoverMs);

/** K3. Undefined for a service that has no part in `rollout`, and whose own last one succeeded. `rows`: oldest first. */
function goodSince(rows: readonly RevisionRow[], rollout: RevisionRow): string | undefined {
  const current = rows.at(-1);
  if (current === undefined) return undefined;
  const isSettled = isGood(current) && current.reverts === undefined;
  if (isSettled && current.index !== rollout.index) return undefined;
  const complete = rows.filter((row) => row !== current && isGood(row));
  const last = complete.at(-1);
  const isLast = (row: RevisionRow): boolean =>
    last !== undefined && hasSameRevision(row.spec, last.spec) && row.image?.id === last.image?.id;
  // An earlier manifest that is applied again is an undo by other means.
  const isReturnedTo = (row: RevisionRow): boolean =>
    current.pullsImage !== true && hasSameRevision(row.spec, current.spec);
  return complete.find((row) => isLast(row) || isReturnedTo(row))?.time;
}
