// Records which image a job has run, so that the data of its app is kept before another one starts (rollout-keep.ts).

import type { AssignmentReport } from '../../../model/command.ts';
import { jobNameOf } from '../../../model/jobs/jobs.ts';
import type { Assignment, Job, JobSpec } from '../../../model/objects.ts';
import { namesNewImage } from '../../../model/services/image-changes.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';

/** For the status of `job` when it gets `spec`. It also covers a job whose earlier image is unknown, as after an upgrade. */
export const newImageOf = (overlay: Overlay, job: Job, spec: JobSpec): Pick<Job['status'], 'newImageAt'> =>
  namesNewImage(job.spec, spec) ? { newImageAt: overlay.time } : {};

/** Call it with each report of an attempt. Only the first with a start counts, since an earlier attempt may end after a later one. */
export function recordRanImage(
  overlay: Overlay,
  attempt: Assignment,
  { image, startedAt }: AssignmentReport,
): void {
  if (startedAt === undefined || attempt.status.startedAt !== undefined) return;
  const job = overlay.get('job', jobNameOf(attempt.spec.service) ?? '');
  if (job === undefined || attempt.metadata.createdAt < (job.status.newImageAt ?? '')) return;
  const ranImage = image && { id: image.id, digests: image.digests };
  const status = withField(withField(job.status, 'newImageAt', undefined), 'ranImage', ranImage);
  if (!same(job.status, status)) overlay.put('job', { ...job, status });
}
