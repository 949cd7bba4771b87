// Records in the last complete revision of a service that a later version has run on its data (G2 of last-good.ts): a later revision
// of the service, or a member of its app that is part of the same update and writes to the same data. It
// also records whether that version had another image (../later-images.ts).

import type { Assignment, Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { indexesOf } from '../../../model/scheduling/every-node.ts';
import { isStep } from '../../../model/services/dependencies.ts';
import { isGood, originOf } from '../../../model/services/revert.ts';
import { changesImage } from '../../../model/services/same-image.ts';
import { repeats } from '../last-good.ts';
import {
  dataDependenciesOf,
  mayHaveStarted,
  migratesOwnData,
  runsOtherImage,
  writesDataOf,
  writesOwnData,
} from '../later-images.ts';
import type { Overlay } from '../overlay.ts';

/** `isLost`: its node is down, so it may have started without a report. */
export function maybeRecordWriter(overlay: Overlay, replica: Assignment, isLost = false): void {
  const { spec, status } = replica;
  if (!mayHaveStarted(replica)) return;
  // No report shows that `beforeStart` has begun.
  if (!isLost && (status.startedAt ?? status.exitCode ?? status.data ?? spec.hooks) === undefined) return;
  recordLaterImage(overlay, replica);
  recordInOwnService(overlay, replica);
  const { app } = spec.workload;
  if (app === undefined) return;
  for (const member of overlay.membersOf(app))
    if (member.metadata.name !== spec.service) recordInMember(overlay, member, replica);
}

function recordInOwnService(overlay: Overlay, replica: Assignment): void {
  const { spec } = replica;
  const revisions = overlay.revisionsOf(spec.service);
  const row = revisions.findLast(isGood);
  if (row?.serviceUid !== spec.serviceUid || row.revision >= spec.revision) return;
  if (revisions.some((one) => one.revision === spec.revision && repeats(one, row))) return;
  if (writesOwnData(row, replica, overlay)) addWriters(overlay, row, [spec.index]);
}

/** Only a step, or a program with the member's new image, counts. Others, such as a web server in front, migrate nothing. */
function recordInMember(overlay: Overlay, member: Service, replica: Assignment): void {
  const { workload } = replica.spec;
  const revisions = overlay.revisionsOf(member.metadata.name);
  const row = revisions.findLast(isGood);
  const update = row && revisions.find((one) => one.revision > row.revision && !repeats(one, row));
  if (row === undefined || update === undefined || !writesDataOf(row, replica, overlay)) return;
  const hasNewImage = workload.image === member.spec.image && workload.image !== row.spec.image;
  if (hasNewImage || (isStep(workload) && firstIndexOf(overlay, replica) >= update.index))
    addWriters(overlay, row, indexesOf(member));
}

/** Marks the last good revision of each service on whose data `replica` runs a later image. It may be the attempt of a job. */
export function recordLaterImage(overlay: Overlay, replica: Assignment): void {
  const { service: name, workload } = replica.spec;
  const members =
    workload.app === undefined
      ? [overlay.get('service', name) ?? []].flat()
      : overlay.membersOf(workload.app);
  for (const member of members) {
    const good = overlay.revisionsOf(member.metadata.name).findLast(isGood);
    if (good === undefined || good.revision === member.status.revision || good.hasLaterImage === true)
      continue;
    if (member.metadata.name === name) {
      if (migratesOwnData(good, replica, overlay)) overlay.putRevision({ ...good, hasLaterImage: true });
    } else if (isPartOfChange(overlay, good, replica) && sharesDataWith(overlay, good, replica)) {
      overlay.putRevision({ ...good, hasLaterImage: true, laterWriters: indexesOf(member) });
    }
  }
}

/** Whether `replica`, of another member, has the new image of the service of `good`, or is a step that came with that image. */
function isPartOfChange(overlay: Overlay, good: RevisionRow, replica: Assignment): boolean {
  const { workload } = replica.spec;
  const changes = overlay
    .revisionsOf(good.service)
    .filter((row) => originOf(row) > good.revision && changesImage(good, row));
  if (changes.some(({ spec }) => spec.image === workload.image) && runsOtherImage(good, replica, overlay))
    return true;
  return isStep(workload) && changes.some(({ index }) => firstIndexOf(overlay, replica) >= index);
}

function sharesDataWith(overlay: Overlay, good: RevisionRow, replica: Assignment): boolean {
  const { service: name, workload } = replica.spec;
  const reached = new Set([name, ...dataDependenciesOf(name, workload, overlay)]);
  return (
    writesDataOf(good, replica, overlay) ||
    dataDependenciesOf(good.service, good.spec, overlay).some((one) => reached.has(one))
  );
}

/** The log index at which the version that the replica runs was first deployed, or 0 if that revision is no longer kept. */
function firstIndexOf(overlay: Overlay, { spec }: Assignment): number {
  const revisions = overlay.revisionsOf(spec.service);
  const origin = revisions.find(({ revision }) => revision === spec.revision)?.repeats ?? spec.revision;
  return revisions.find(({ revision }) => revision === origin)?.index ?? 0;
}

function addWriters(overlay: Overlay, row: RevisionRow, indexes: readonly number[]): void {
  const { laterWriters = [] } = row;
  const added = indexes.filter((index) => !laterWriters.includes(index));
  if (added.length > 0) overlay.putRevision({ ...row, laterWriters: [...laterWriters, ...added] });
}
