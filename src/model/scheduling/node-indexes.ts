// Gives each node of a service with `everyNode` the index of its replica.
//
// N1. A node keeps its index until it is deleted or its labels no longer match, also while it is down.
// N2. A node that is down, or shuts down, asks for no replica, so that a machine that is off does not hold up a rollout.
// N3. A node with data of the service gets the index that wrote it, since image volumes belong to an index.

import { present } from '../../lib/assert.ts';
import type { Assignment, Node, Service } from '../objects.ts';
import { isLive } from '../services/replica.ts';
import { meetsPlacement } from './fit.ts';

type ServiceNode = NonNullable<Service['status']['nodes']>[number];

/** `status.nodes` of a service with `everyNode`. `nodes` must be sorted by name. */
export function nodesFor(
  { metadata, spec, status }: Service,
  assignments: readonly Assignment[],
  nodes: Iterable<Node>,
): ServiceNode[] {
  const permitted = [...nodes].filter((node) => meetsPlacement(spec, node));
  const live = assignments.filter((one) => isLive(one) && one.spec.serviceUid === metadata.uid);
  const indexes = new Map<string, number>();
  const taken = new Set<number>();
  const take = (node: string, index: number | undefined): void => {
    if (index === undefined || taken.has(index) || indexes.has(node)) return;
    indexes.set(node, index);
    taken.add(index);
  };
  const known = new Map(status.nodes?.map(({ name, index }) => [name, index]));
  for (const node of permitted) take(node.metadata.name, known.get(node.metadata.name)); // N1
  // If the service had `replicas` before, running replicas stay where they are.
  const isPermitted = new Set(permitted.map((node) => node.metadata.name));
  for (const one of live) if (isPermitted.has(one.spec.node)) take(one.spec.node, one.spec.index);
  for (const { node, index } of status.bindings ?? []) if (isPermitted.has(node)) take(node, index); // N3
  for (const one of live) taken.add(one.spec.index);
  for (const { index } of status.bindings ?? []) taken.add(index);
  let next = 0;
  for (const { metadata: node } of permitted) {
    if (indexes.has(node.name)) continue;
    while (taken.has(next)) next += 1;
    take(node.name, next);
  }
  return permitted.map(({ metadata: { name }, status: { state, leaving } }) => {
    const index = present(indexes.get(name), 'every permitted node has an index');
    return state === 'down' || leaving === true ? { name, index, isDown: true } : { name, index }; // N2
  });
}
