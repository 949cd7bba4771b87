// Which nodes can enforce strict isolation (src/model/network/segments.ts). The others get no app that asks for it.
//
// By default, an agent that may not change the firewall is an exception. Its containers have no route to the addresses of services,
// so the networks of the engine separate them, as under Compose. Only a container on internal networks alone needs the firewall.

import { agentSupports } from '../capabilities.ts';
import { asksForIsolation, isolationSetting, isOnlyInternal, type Member } from '../network/segments.ts';
import type { Node } from '../objects.ts';

/** Begins the problem that the agent reports with those of its proxy while its rules fail. */
export const isolationFailurePrefix = 'Cannot enforce strict isolation on this machine: ';

/** Why the node cannot enforce it, with a hint. It is known whether or not isolation is strict. */
export const isolationProblemOf = (node: Node): string | undefined =>
  agentSupports(node, 'level5') ? node.status.isolationProblem : 'its agent is older than 0.5.0: upgrade it';

/** Follows the hint of a problem. */
export const withoutIsolationHint = `or do without isolation: orion setting set ${isolationSetting} off`;

/** How the problems of such an agent begin. */
export const unprivileged = {
  user: 'its agent is not root',
  names: 'its agent has ORION_NAMES=off',
} as const;

export const isUnprivileged = (problem: string | undefined): boolean =>
  Object.values(unprivileged).some((start) => problem?.startsWith(start));

export const reliesOnEngine = (node: Node): boolean =>
  node.status.isStrict === 'default' &&
  agentSupports(node, 'level6') &&
  isUnprivileged(node.status.isolationProblem);

/** Whether `member` may run on `node` only if that enforces isolation. */
export const needsFirewall = (member: Member, node: Node): boolean =>
  node.status.isStrict !== undefined &&
  asksForIsolation(member) &&
  (isOnlyInternal(member) || !reliesOnEngine(node));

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
