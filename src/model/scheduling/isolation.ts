// Which nodes can enforce strict isolation (src/model/network/segments.ts). The others get no app that asks for it.

import { agentSupports } from '../capabilities.ts';
import type { Node } from '../objects.ts';

/** Begins the problem that the agent reports with those of its proxy while its rules fail. */
export const isolationFailurePrefix = 'Cannot enforce strict isolation on this machine: ';

/** Why the node cannot enforce it, with a hint. It is known whether or not isolation is strict. */
export const isolationProblemOf = (node: Node): string | undefined =>
  agentSupports(node, 'level5') ? node.status.isolationProblem : 'its agent is older than 0.5.0: upgrade it';

/** Also a failure of its rules, which may be temporary. */
export const obstacleToIsolation = (node: Node): string | undefined =>
  isolationProblemOf(node) ??
  node.status.proxy?.problems
    ?.find((one) => one.startsWith(isolationFailurePrefix))
    ?.slice(isolationFailurePrefix.length);

/** The node as it would be without strict isolation. */
export const ignoringIsolation = (node: Node): Node => ({
  ...node,
  status: { ...node.status, isStrict: undefined },
});
