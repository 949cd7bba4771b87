// Decides which replicas have their agent keep the data of volumes before they start (agent/volumes/history/rollouts.ts).
//
// K1. They are the replicas of a rollout in progress, or of one that has completed with zero replicas. That includes members of an app
//     that mount nothing: a migration may reach its database over the network.
// K2. A revert, an undo, a restart and a change of values run a known program, and keep nothing. A restart that pulls the image does.
//     So do the others if their program has never completed a rollout: it may be about to run for the first time.
// K3. A retry keeps its data too, which an earlier attempt may have migrated. So `since` names when the last good program was first
//     rolled out, and the agent spares the first generation after that.
// K4. The first replicas of an app that `orion start` has just converted keep nothing. They run the program that wrote the
//     data, and a kept generation would be a third copy of it, after the original and the volume.
// K5. An update has kept the data itself, while the whole app was stopped. After a failover, that may be lost with its node.
// K6. The order lists the earlier edits, so that the agent spares the data from before any other rollout for a week.
//     Replicas that may start another image without such a rollout, as in an undo or with `pull: always`, let the agent compare images.
// K7. A new image may reach any volume of its app over the network. So a service also has those of other groups kept, and so does a job.

import { type AppMember, appNamed, appNameOf, volumesOfApp } from '../../../model/apps.ts';
import { agentSupports } from '../../../model/capabilities.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Assignment, Job, Run, Service, Volume } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { editsIn, namesNewImage } from '../../../model/services/image-changes.ts';
import type { ImageId } from '../../../model/services/image-pin.ts';
import { isGood, originOf } from '../../../model/services/revert.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { groupsOf } from '../../../model/volumes/groups.ts';
import type { RolloutKeep } from '../../../model/volumes/keep-schema.ts';
import type { Overlay } from '../overlay.ts';
import { pinFor } from './image-pin.ts';
import { currentOf, hasSameRevision } from './revision.ts';
import { siblingWithImage } from './updated-image.ts';

/** More than `keepBeforeRollout` and the failed attempts can have left. */
const editsMax = 32;

type Keep = Pick<Assignment['spec'], 'keep'>;

export function keepFor(overlay: Overlay, service: Service, node: string): Keep {
  const isTied = (service.spec.volumes ?? service.spec.app) !== undefined;
  const row = currentOf(overlay, service);
  if (row === undefined) return {};
  const counted = isTied ? countedKeep(overlay, service, row, node) : undefined;
  const keep = keepWithImages(overlay, { service, row, node }, counted);
  return keep === undefined ? {} : { keep };
}

/** K7. The tasks and retries of a run share one entry. */
export function keepForAttempt(overlay: Overlay, job: Job, run: Run, node: string): Keep {
  const { ranImage, newImageAt } = job.status;
  const row = siblingWithImage(overlay, job.metadata.owner, job.spec) ?? rolloutAlongWith(overlay, job);
  const service = row && overlay.get('service', row.service);
  let keep: RolloutKeep | undefined;
  if (row === undefined || service === undefined || (newImageAt ?? '') > row.time) {
    const change = { lastImage: ranImage, isNewImage: newImageAt !== undefined };
    keep = expiringKeep(overlay, job, node, { ...change, rollout: run.metadata.createdAt });
  } else if (!isGood(row)) {
    // It may start before that service, which has otherwise kept the data.
    const rollout = { service, row, node };
    const change = changeOf(overlay, rollout);
    const counted = change.isNewImage ? countedKeep(overlay, service, row, node) : undefined;
    const isUser = counted?.users.some(({ metadata }) => metadata.name === serviceNameOf(job.metadata.name));
    keep =
      isUser === true ? keepWithImages(overlay, rollout, counted) : expiringKeep(overlay, job, node, change);
  }
  return keep === undefined ? {} : { keep };
}

/** The unfinished rollout of a service whose image has changed in the same apply as that of `job`. */
const rolloutAlongWith = (overlay: Overlay, job: Job): RevisionRow | undefined =>
  (job.status.newImageAt === undefined ? [] : overlay.services())
    .filter((one) => appNameOf(one) === appNameOf(job))
    .map(({ metadata }) => overlay.revisionsOf(metadata.name))
    .find((rows) => rows.at(-1)?.time === job.status.newImageAt && beginsNewImage(rows))
    ?.at(-1);

interface Counted {
  readonly keep: RolloutKeep;
  readonly users: readonly Service[];
}

/** K1 to K5. `users`: those of the group. */
function countedKeep(
  overlay: Overlay,
  service: Service,
  row: RevisionRow,
  node: string,
): Counted | undefined {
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

/** A replica of the current revision `row`. */
interface Replica {
  readonly service: Service;
  readonly row: RevisionRow;
  readonly node: string;
}

/** What the agent needs to tell whether the image changes. */
interface Change {
  readonly rollout: string;
  readonly lastImage: ImageId | undefined;
  readonly isNewImage: boolean;
}

/**
 * The order to keep data before the replica starts, with the edits and images that the agent compares (K6).
 */
function keepWithImages(
  overlay: Overlay,
  replica: Replica,
  counted: Counted | undefined,
): RolloutKeep | undefined {
  const { service, row, node } = replica;
  const change = changeOf(overlay, replica);
  if (counted === undefined) return expiringKeep(overlay, service, node, change);
  // The group is kept once for the whole apply, by whichever of its replicas comes first.
  const histories = counted.users.map(({ metadata }) => overlay.revisionsOf(metadata.name));
  const isNewImage =
    histories.some((rows) => rows.at(-1)?.time === row.time && beginsNewImage(rows)) ||
    isCreatedAgain(overlay, histories.flat(), counted.keep);
  const keep = { ...counted.keep, edits: editsOf(overlay, withTheirApps(overlay, counted.users)) };
  return withChange(overlay, service, keep, { ...change, isNewImage });
}

function changeOf(overlay: Overlay, { service, row, node }: Replica): Change {
  const isKept = activeUpdate(service)?.keptAt !== undefined;
  const rows = overlay.revisionsOf(row.service).filter(({ revision }) => revision <= row.revision);
  return {
    rollout: isGood(row) ? overlay.time : row.time,
    lastImage: service.spec.runtime === 'container' ? imageBefore(overlay, service, row, node) : undefined,
    isNewImage: !isKept && beginsNewImage(rows),
  };
}

/** Whether the last of `rows` has yet to complete with another image than the one that ran before, and no update has kept the data. */
function beginsNewImage(rows: readonly RevisionRow[]): boolean {
  const row = rows.at(-1);
  if (row === undefined || isGood(row) || row.keptOn !== undefined) return false;
  const before = rows
    .slice(0, -1)
    .findLast(({ spec, image }) => spec.runtime !== 'container' || image !== undefined);
  return before !== undefined && namesNewImage(before.spec, row.spec);
}

/**
 * Whether a deleted app starts on its data again with an image that it has not inherited. Data that was just imported or restored
 * still has its source. `rows`: all revisions of the group's services.
 */
function isCreatedAgain(
  overlay: Overlay,
  rows: readonly RevisionRow[],
  { volumes, rollout }: RolloutKeep,
): boolean {
  const isJustFilled = ({ name }: RolloutKeep['volumes'][number]): boolean =>
    (overlay.get('volume', name)?.status.results ?? []).some(
      ({ kind, time }) =>
        ['import', 'restore'].includes(kind) && Date.parse(rollout) - Date.parse(time) < takeoverMs,
    );
  return (
    rows.every(({ time, revision }) => time === rollout && revision === 1) &&
    rows.some(({ image }) => image?.isInherited !== true) &&
    !volumes.every(isJustFilled)
  );
}

/** The order for a replica or attempt that keeps data only if its image changes. */
function expiringKeep(
  overlay: Overlay,
  member: AppMember,
  node: string,
  change: Change,
): RolloutKeep | undefined {
  const { rollout, lastImage, isNewImage } = change;
  const mayChange = isNewImage || lastImage !== undefined || member.spec.container?.pull === 'always';
  if (!mayChange || !agentSupports(overlay.get('node', node), 'level5')) return undefined;
  const volumes = volumesNextTo(overlay, member);
  const keep = withChange(
    overlay,
    member,
    { volumes, rollout, since: rollout, edits: [], isExpiring: true },
    change,
  );
  return volumes.length > 0 || keep.hasOtherGroups === true ? keep : undefined;
}

/** Adds the change of images to the order, which may then concern other groups of the app (K7). */
function withChange(overlay: Overlay, member: AppMember, keep: RolloutKeep, change: Change): RolloutKeep {
  const { lastImage, isNewImage } = change;
  const app =
    overlay.volumes().length === 0
      ? undefined
      : appNamed(appNameOf(member), [...overlay.services(), ...overlay.jobs()]);
  const hasOtherGroups =
    app !== undefined && volumesOfApp(app).some((name) => keep.volumes.every((one) => one.name !== name));
  return {
    ...keep,
    ...(lastImage && { lastImage }),
    ...(isNewImage && { isNewImage }),
    ...(hasOtherGroups && { hasOtherGroups }),
  };
}

/** `users`, and the other services of their apps, whose new images may have changed the data, too (K7). */
function withTheirApps(overlay: Overlay, users: readonly Service[]): readonly Service[] {
  const apps = new Set(users.map(appNameOf));
  return [...users, ...overlay.services().filter((one) => apps.has(appNameOf(one)))];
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

/** The volumes of a member and of those that run together with it, also those that its first start has yet to create. */
function volumesNextTo(overlay: Overlay, member: AppMember): RolloutKeep['volumes'] {
  const { app } = member.spec;
  const members =
    app === undefined
      ? [member]
      : [...overlay.services(), ...overlay.jobs()].filter(({ spec }) => spec.app === app);
  return [...new Set(members.flatMap(({ spec }) => volumeNamesOf(spec)))].flatMap((name) => {
    const uid = overlay.get('volume', name)?.metadata.uid;
    return uid === undefined ? [] : { name, uid };
  });
}

function runsKnownProgram(overlay: Overlay, current: RevisionRow): boolean {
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
