// The jobs of an app that a user has stopped, from level 5 on. Their schedules pause, and their runs wait. Loads without zod.

import type { Job, Run } from '../objects.ts';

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

/** Such as `its app is stopped: …`, with a hint. */
export const stoppedJobText = ({ metadata }: Job): string =>
  `its app is stopped: \`orion start app/${metadata.owner ?? metadata.name}\` runs it again`;
