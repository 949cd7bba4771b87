// Stops and starts the jobs of an app together with its services (src/model/jobs/stopped.ts).

import { appNameOf } from '../../../model/apps.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Job, Service } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { Privileges } from '../privileged.ts';
import { withField } from '../with-field.ts';

/** A developer may stop and start the services of an app, but not its privileged jobs. */
function jobsOf(overlay: Overlay, app: string): readonly Job[] {
  const jobs = overlay.jobs().filter((one) => appNameOf(one) === app);
  return jobs.filter(
    (one) => !overlay.byDeveloper || new Privileges(overlay).protectionOf(one) === undefined,
  );
}

/** The attempts that it ends are no failures (T7 of job-attempt.ts). Without `nextTick`, the schedule does not catch up after the start. */
export function stopJobs(overlay: Overlay, app: string): void {
  for (const job of jobsOf(overlay, app)) {
    const status = withField(job.status, 'nextTick', undefined);
    overlay.put('job', { ...job, status: { ...status, stopped: { afterRun: status.runs } } });
    for (const attempt of overlay.assignmentsOfService(serviceNameOf(job.metadata.name)))
      if (attempt.spec.desired === 'running')
        overlay.put('assignment', {
          ...attempt,
          spec: { ...attempt.spec, desired: 'stopped', stopCause: 'unwanted' },
        });
  }
}

/** Starts the jobs of an app whose last stopped service, `leaving`, is about to be started or deleted. */
export function maybeStartJobs(overlay: Overlay, leaving: Service): void {
  if (leaving.spec.stopped !== true) return;
  const app = appNameOf(leaving);
  const isOtherStopped = overlay
    .services()
    .some(
      (one) =>
        appNameOf(one) === app && one.metadata.name !== leaving.metadata.name && one.spec.stopped === true,
    );
  if (!isOtherStopped) startJobs(overlay, app);
}

/** The status of a new job, which is stopped if its app is. */
export function stoppedWithApp(overlay: Overlay, app: string): Pick<Job['status'], 'stopped'> {
  const services = overlay.services().filter((one) => appNameOf(one) === app);
  const isStopped =
    services.length > 0
      ? services.every(({ spec }) => spec.stopped === true)
      : overlay.jobs().some((one) => appNameOf(one) === app && one.status.stopped !== undefined);
  return isStopped ? { stopped: { afterRun: 0 } } : {};
}

export function startJobs(overlay: Overlay, app: string): void {
  for (const job of jobsOf(overlay, app))
    overlay.put('job', { ...job, status: withField(job.status, 'stopped', undefined) });
}
