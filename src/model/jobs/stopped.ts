// The jobs of an app that a user has stopped. Their schedules pause, and their runs wait. Loads without zod.

import { appNameOf } from '../apps.ts';
import type { Job, Run, Service } from '../objects.ts';

interface Rows {
  get(table: 'job', name: string): Job | undefined;
  get(table: 'run', name: string): Run | undefined;
}

/** Whether `run` must wait until its app is started. A run that a user starts after the stop need not, nor those that follow it in the app. */
export function awaitsStart({ status: { stopped } }: Job, { spec }: Run, rows: Rows): boolean {
  if (stopped === undefined) return false;
  if (spec.number <= stopped.afterRun) return true;
  const { kind, name = '' } = spec.startedBy;
  if (kind !== 'after') return kind !== 'user';
  return rows.get('job', rows.get('run', name)?.spec.job ?? '')?.status.stopped === undefined;
}

/** Whether the job is still stopped although a service of its app has been started. `services`: those of the cluster. */
export const isLeftStopped = (job: Job, services: Iterable<Service>): boolean =>
  job.status.stopped !== undefined &&
  [...services].some((one) => appNameOf(one) === appNameOf(job) && one.spec.stopped !== true);

/** Whether it gets runs without a user's request. */
export const runsByItself = ({ spec }: Job): boolean =>
  (spec.schedule ?? spec.after ?? spec.triggers) !== undefined;

/** Such as `its app is stopped: …`, with a hint. */
export function stoppedJobText(job: Job, services: Iterable<Service>): string {
  const cause = isLeftStopped(job, services)
    ? 'it was stopped with its app, of which only a part runs again'
    : 'its app is stopped';
  return `${cause}: \`orion start app/${appNameOf(job)}\` runs it again`;
}
