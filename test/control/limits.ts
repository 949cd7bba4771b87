// What a rollout may not do: stop ready replicas that it needs to keep its limits. Tests of the controllers and the simulation of whole
// peers judge by the same function.

import type { Service } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import type { View } from '../../src/server/state/view.ts';

/**
 * Those of `stopping`, ids of assignments, that serve an index of `service` which nothing else serves, although more than `unavailable`
 * indexes are without a ready replica then.
 */
export function stopsBelowLimit(
  { metadata, spec }: Service,
  stopping: ReadonlySet<string>,
  {
    view,
    unavailable,
  }: { readonly view: Pick<View, 'nodes' | 'assignmentsOfService'>; readonly unavailable: number },
): string[] {
  const ready = view
    .assignmentsOfService(metadata.name)
    .filter((row) => isReady(row) && row.spec.index < spec.replicas)
    .filter((row) => view.nodes.get(row.spec.node)?.status.state === 'ready');
  const served = new Set(
    ready.filter((row) => !stopping.has(row.metadata.name)).map((row) => row.spec.index),
  );
  if (spec.replicas - served.size <= unavailable) return [];
  return ready
    .filter((row) => stopping.has(row.metadata.name) && !served.has(row.spec.index))
    .map((row) => row.metadata.name);
}
