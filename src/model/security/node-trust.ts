// What a secure cluster entrusts to its nodes.
//
// The result of some work is applied with more rights than a node has: the plan of an admin's repository, and the image of a privileged
// service. Other work needs credentials that no replica on the node has. Only trusted nodes get either.

import type { Node } from '../objects.ts';
import type { SecurityRow } from './security.ts';

interface Cluster {
  readonly security: { readonly cluster: Pick<SecurityRow, 'mode'> | undefined };
}

/** Whether nodes get only what they need. An insecure cluster cannot tell them apart. */
export const restrictsNodes = (cluster: Cluster): boolean => cluster.security.cluster?.mode === 'locked';

/** An admin's decision comes before the default. */
export const isTrusted = ({ spec, status }: Node): boolean =>
  spec.trusted ?? (status.defaultTrust === 'voter' || status.defaultTrust === 'inherited');

/** Whether the node of this name may do the work of a trusted one. */
export function mayEntrust(
  cluster: Cluster & { readonly nodes: { get(name: string): Node | undefined } },
  name: string,
): boolean {
  const node = cluster.nodes.get(name);
  return !restrictsNodes(cluster) || (node !== undefined && isTrusted(node));
}

/** `able`: the nodes that could do the work if they were trusted. */
export function trustHint(able: readonly string[]): string {
  const [first = 'NAME', ...others] = able.slice(0, 5);
  const choice = others.length === 0 ? '' : `, or trust ${others.join(' or ')}`;
  return `run \`orion node trust ${first}\`${choice}`;
}
