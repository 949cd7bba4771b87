// Records in the last complete revision of a service that a later version has run on its data (G2 of last-good.ts): a later revision
// of the service, or a member of its app that is part of the same update and writes to the same data.

import type { Assignment, Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { indexesOf } from '../../../model/scheduling/every-node.ts';
import { dataMountsOf, keptVolumesOf, sharedMountsOf, sharesMount } from '../../../model/services/binding.ts';
import { isStep } from '../../../model/services/dependencies.ts';
import { isHeld, type ReplicaReason } from '../../../model/services/replica.ts';
import { isGood } from '../../../model/services/revert.ts';
import { volumeNamesOf, writesVolume } from '../../../model/services/volumes.ts';
import { repeats } from '../last-good.ts';
import type { Overlay } from '../overlay.ts';

/** Failures that come before a replica runs anything. */
const beforeStart: ReadonlySet<string | undefined> = new Set<ReplicaReason>([
  'IMAGE_FAILED',
  'BUILD_FAILED',
  'SOURCE_FAILED',
  'FETCH_FAILED',
  'KEEP_FAILED',
  'VOLUME_MISSING',
]);

/** `isLost`: its node is down, so it may have started without a report. */
export function maybeRecordWriter(overlay: Overlay, replica: Assignment, isLost = false): void {
  const { spec, status } = replica;
  if (overlay.level < 4 || isHeld(replica) || beforeStart.has(status.reason)) return;
  // No report shows that `beforeStart` has begun.
  if (!isLost && (status.startedAt ?? status.exitCode ?? status.data ?? spec.hooks) === undefined) return;
  recordInOwnService(overlay, replica);
  const { app, mounts, volumes } = spec.workload;
  if (app === undefined || (mounts ?? volumes) === undefined) return;
  for (const member of overlay.membersOf(app))
    if (member.metadata.name !== spec.service) recordInMember(overlay, member, replica);
}

function recordInOwnService(overlay: Overlay, replica: Assignment): void {
  const { spec, status } = replica;
  const revisions = overlay.revisionsOf(spec.service);
  const row = revisions.findLast(isGood);
  if (row?.serviceUid !== spec.serviceUid || row.revision >= spec.revision) return;
  if (revisions.some((one) => one.revision === spec.revision && repeats(one, row))) return;
  const keepsImageVolume = status.data !== undefined && keptVolumesOf(row.spec, status.data).length > 0;
  if (keepsImageVolume || writesDataOf(row, replica)) addWriters(overlay, row, [spec.index]);
}

/** Only a step, or a program with the member's new image, counts. Others, such as a web server in front, migrate nothing. */
function recordInMember(overlay: Overlay, member: Service, replica: Assignment): void {
  const { workload } = replica.spec;
  const revisions = overlay.revisionsOf(member.metadata.name);
  const row = revisions.findLast(isGood);
  const update = row && revisions.find((one) => one.revision > row.revision && !repeats(one, row));
  if (row === undefined || update === undefined || !writesDataOf(row, replica)) return;
  const hasNewImage = workload.image === member.spec.image && workload.image !== row.spec.image;
  if (hasNewImage || (isStep(workload) && firstIndexOf(overlay, replica) >= update.index))
    addWriters(overlay, row, indexesOf(member));
}

/** The log index at which the version that the replica runs was first deployed, or 0 if that revision is no longer kept. */
function firstIndexOf(overlay: Overlay, { spec }: Assignment): number {
  const revisions = overlay.revisionsOf(spec.service);
  const origin = revisions.find(({ revision }) => revision === spec.revision)?.repeats ?? spec.revision;
  return revisions.find(({ revision }) => revision === origin)?.index ?? 0;
}

const writesDataOf = (row: RevisionRow, { spec, status }: Assignment): boolean =>
  sharesMount(row.spec, status.data ?? { mounts: dataMountsOf(spec.workload) }) ||
  sharedMountsOf(row.spec).some((source) => sharedMountsOf(spec.workload).includes(source)) ||
  volumeNamesOf(row.spec).some((name) => writesVolume(spec.workload, name));

function addWriters(overlay: Overlay, row: RevisionRow, indexes: readonly number[]): void {
  const { laterWriters = [] } = row;
  const added = indexes.filter((index) => !laterWriters.includes(index));
  if (added.length > 0) overlay.putRevision({ ...row, laterWriters: [...laterWriters, ...added] });
}
