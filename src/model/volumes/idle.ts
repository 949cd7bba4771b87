// Stopped and deleted apps wait for nothing, so neither they nor their volumes need a failover.

import { jobNameOf } from '../jobs/jobs.ts';
import type { Job, Service, Volume } from '../objects.ts';

interface Members {
  readonly services: { get(name: string): Service | undefined };
  readonly jobs: { get(name: string): Job | undefined };
}

/** `name` is that of a service, or `job/NAME`. */
export function isStoppedMember(name: string, { services, jobs }: Members): boolean {
  const job = jobNameOf(name);
  return job === undefined
    ? services.get(name)?.spec.stopped === true
    : jobs.get(job)?.status.stopped !== undefined;
}

/** Whether all its users are stopped, or it has none. */
export const isIdle = ({ status }: Volume, members: Members): boolean =>
  status.usedBy.every((name) => isStoppedMember(name, members));
