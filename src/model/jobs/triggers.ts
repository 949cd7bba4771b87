// Facts about the triggers of jobs that apply, the controllers and the API share.
//
// If the branches of a join begin with the same job, it combines only runs that descend from the same run, or that a user started.

import type { Job } from '../objects.ts';
import { jobDefaults, overlapOf } from './jobs.ts';

export const queuesOf = ({ spec }: Job): readonly string[] =>
  spec.triggers?.flatMap(({ queue }) => queue ?? []) ?? [];

/** Whether `job` may take another message. Messages wait in their queue instead of as runs, so that priorities still count. */
export function hasCapacityForMessage({ spec, status }: Job): boolean {
  return status.active < (overlapOf(spec) === 'allow' ? (spec.parallel ?? jobDefaults.parallel) : 1);
}

/** The names of the job that a hook starts, and of its secret. */
export function findHook(
  jobs: Iterable<Job>,
  hook: string,
): { readonly job: string; readonly secret: string } | undefined {
  for (const { metadata, spec } of jobs) {
    const secret = spec.triggers?.find((trigger) => trigger.hook === hook)?.secret;
    if (secret !== undefined) return { job: metadata.name, secret };
  }
  return undefined;
}
