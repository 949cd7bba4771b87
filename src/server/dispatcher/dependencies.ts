// Sends agents the dependencies of their replicas, so that they can stop them in order without a leader.

import { jobNameOf } from '../../model/jobs/jobs.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { allDependenciesOf, dependentsOf } from '../../model/services/stop-order.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { same } from '../state/same.ts';
import type { RowChange, View } from '../state/view.ts';

export function withDependencies(assigned: Assigned, view: View): Assigned {
  const { service } = assigned;
  const owner = view.services.get(service) ?? view.table('job').get(jobNameOf(service) ?? '');
  const dependencies = allDependenciesOf(owner?.spec ?? {}, (name) => view.services.get(name));
  return dependencies.length === 0 ? assigned : { ...assigned, dependencies: [...dependencies] };
}

/** The replicas whose dependencies have changed. A change of `dependsOn` creates no revision, and so changes no assignment. */
export function reorderedBy(changes: readonly RowChange[], view: View): readonly Assignment[] {
  const services = new Set<Service>();
  for (const { before, after } of changes) {
    if (before?.kind !== 'Service' || after?.kind !== 'Service') continue;
    if (same(before.spec.dependsOn, after.spec.dependsOn)) continue;
    const dependents = dependentsOf(after.metadata.name, view.services.values(), (name) =>
      view.services.get(name),
    );
    for (const one of [after, ...dependents]) services.add(one);
  }
  return [...services].flatMap(({ metadata }) => view.assignmentsOfService(metadata.name));
}
