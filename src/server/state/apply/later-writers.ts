// Records in the last complete revision of a service that a later one has run on its data (G2 of last-good.ts).

import type { Assignment } from '../../../model/objects.ts';
import { dataMountsOf, keptVolumesOf, sharesMount } from '../../../model/services/binding.ts';
import { isHeld, type ReplicaReason } from '../../../model/services/replica.ts';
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
  const revisions = overlay.revisionsOf(spec.service);
  const row = revisions.findLast(({ result }) => result === 'complete');
  if (row?.serviceUid !== spec.serviceUid || row.revision >= spec.revision) return;
  if (revisions.some((one) => one.revision === spec.revision && repeats(one, row))) return;
  const { laterWriters = [] } = row;
  const data = status.data ?? { mounts: dataMountsOf(spec.workload), imageVolumes: [] };
  const writes =
    sharesMount(row.spec, data) ||
    keptVolumesOf(row.spec, data).length > 0 ||
    volumeNamesOf(row.spec).some((name) => writesVolume(spec.workload, name));
  if (writes && !laterWriters.includes(spec.index))
    overlay.putRevision({ ...row, laterWriters: [...laterWriters, spec.index] });
}
