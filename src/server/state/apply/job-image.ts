// Chooses the image of a job's attempt, so that a move changes the version of a job as little as that of a service.
//
// A job runs the image of a service of its app that names the same one. Otherwise, a job that is tied to a node by its app or its data
// runs what it ran last, unless a user has moved the tag on that node since (moved-tags.ts).

import type { AssignmentReport } from '../../../model/command.ts';
import type { Assignment, Job } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { exactImageFor } from '../later-images.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { pinFor, pullsAlways } from './image-pin.ts';
import { leftUpdatesOf } from './left-updates.ts';
import { isTiedToNode, siblingWithImage } from './updated-image.ts';

/** `spec`: of an attempt of `job`. */
export function withImageOfApp(overlay: Overlay, job: Job, spec: Assignment['spec']): Assignment['spec'] {
  const pinned = withPin(overlay, job, spec);
  return pinned.pin === undefined ? pinned : { ...pinned, ...exactImageFor(job, overlay) };
}

function withPin(overlay: Overlay, job: Job, spec: Assignment['spec']): Assignment['spec'] {
  const row = siblingWithImage(overlay, job.metadata.owner, job.spec);
  if (row !== undefined) {
    const pin = pinFor(withRecordAsPin(row), spec.node);
    return { ...spec, workload: { ...spec.workload, image: row.spec.image }, ...pin };
  }
  if (!keepsImage(job) || pullsAlways(job) || spec.storedImage !== undefined) return spec;
  const { lastImage } = job.status;
  if (lastImage === undefined) {
    const left = leftUpdatesOf(overlay, job.metadata.owner ?? '').findLast(
      (one) => one.image === job.spec.image && one.pin !== undefined,
    );
    return left?.pin === undefined ? spec : { ...spec, pin: left.pin };
  }
  const { name, id, digests, node, tagged } = lastImage;
  if (name !== job.spec.image) return spec;
  return { ...spec, pin: { id, digests }, ...(node === spec.node && { knownTag: tagged }) };
}

/** Call it with each report of an attempt. An earlier agent reports no tag, and its jobs resolve theirs each time. */
export function recordJobImage(
  overlay: Overlay,
  attempt: Assignment,
  { image, tagged }: AssignmentReport,
): void {
  const { spec, status } = attempt;
  if (image === undefined || tagged === undefined || status.image !== undefined) return;
  const run = overlay.get('run', spec.workload.run?.name ?? '');
  const job = run && overlay.get('job', run.spec.job);
  const name = spec.workload.image;
  if (job === undefined || name === undefined || name !== job.spec.image || !keepsImage(job)) return;
  const lastImage = { name, id: image.id, digests: image.digests, node: spec.node, tagged };
  if (!same(job.status.lastImage, lastImage))
    overlay.put('job', { ...job, status: { ...job.status, lastImage } });
}

/** A service with `pull: always` only records its image. After a failover, its node may have another one under the tag. */
const withRecordAsPin = (row: RevisionRow): RevisionRow =>
  row.image === undefined ? row : { ...row, image: { ...row.image, isInherited: true } };

const keepsImage = ({ spec }: Job): boolean => spec.image !== undefined && isTiedToNode(spec);
