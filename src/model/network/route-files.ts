// Decides which routes belong to the file of an apply. An apply deletes those that the file no longer has, without `prune`.
//
// An owner may have several files, which are applied one at a time. A request names no file, so each route records the services and
// jobs that it was applied with. A later request is the same file if it has one of these, or if neither has any.

import { importLabel } from '../import-label.ts';
import type { Route } from '../objects.ts';

interface Workload {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** The names that one route records. */
const appliedWithMax = 16;

export const routeStatusFor = (workloads: readonly Pick<Workload, 'name'>[]): Route['status'] => ({
  appliedWith: workloads
    .map(({ name }) => name)
    .sort()
    .slice(0, appliedWithMax),
});

/** Returns whether a route is of the file that has `workloads`, all of its owner. */
export function fileMatcher(workloads: readonly Workload[], isCommit = false): (route: Route) => boolean {
  const names = new Set(workloads.map(({ name }) => name));
  // A commit and an import are all of an app, even if every service has a new name.
  const isWhole = isCommit || workloads.some(({ labels }) => importLabel in labels);
  return ({ status: { appliedWith } }) =>
    appliedWith?.length === 0
      ? names.size === 0
      : appliedWith?.some((one) => isWhole || names.has(one)) === true;
}
