// The replicas that a service asks for: `replicas` of them anywhere, or with `everyNode` one on each node that its placement permits.
// None while it is stopped. node-indexes.ts chooses the nodes.

import type { Service } from '../objects.ts';
import { isStopped } from '../services/updates.ts';

type Asking = Pick<Service, 'spec' | 'status'>;

/** The currently desired replica indexes of `service`, in order. */
export function indexesOf(service: Asking): readonly number[] {
  const { spec, status } = service;
  if (isStopped(service)) return [];
  if (spec.everyNode !== true) {
    const indexes: number[] = []; // `Array.from` takes several times as long
    for (let index = 0; index < spec.replicas; index += 1) indexes.push(index);
    return indexes;
  }
  return (status.nodes ?? [])
    .filter(({ isDown }) => isDown !== true)
    .map(({ index }) => index)
    .sort((a, b) => a - b);
}

/** The same as a set, without a list of numbers. */
export function askedOf(service: Asking): {
  readonly size: number;
  readonly has: (index: number) => boolean;
} {
  const { everyNode, replicas } = service.spec;
  if (everyNode === true || isStopped(service)) return new Set(indexesOf(service));
  return { size: replicas, has: (index) => index < replicas };
}

/** Whether replica `index` may run on `node`; capacity aside. */
export function isAskedFor(service: Asking, { index, node }: { index: number; node: string }): boolean {
  const { spec, status } = service;
  if (isStopped(service)) return false;
  if (spec.everyNode !== true) return index < spec.replicas;
  return status.nodes?.some((one) => one.name === node && one.index === index) ?? false;
}

/** The only node on which replica `index` may run. Undefined if the scheduler chooses. */
export const nodeOfIndex = ({ spec, status }: Asking, index: number): string | undefined =>
  spec.everyNode === true ? status.nodes?.find((one) => one.index === index)?.name : undefined;
