// Chooses among the targets of a failover. The leader, the CLI and both UIs share it, so a user confirms what then happens.

import type { FailoverBody } from './copy-commands.ts';
import type { FailoverPlan, FailoverTarget } from './status-schema.ts';

/** In a volume's warning, before the name of a node: the plan may still get better targets. */
export const awaitedReportText = 'waiting for the report of';

/** In the warning of an unavailable volume that needs no user. */
export const automaticFailoverText = 'it will fail over to';

/** A string says why there is no failover, with a hint. */
export function chooseTarget(
  { targets, refusal }: FailoverPlan,
  { to, force = false, empty = false }: Omit<FailoverBody, 'generation'> = {},
): FailoverTarget | string {
  const [best] = targets;
  if (best === undefined) return refusal ?? 'no node is up';
  if (refusal !== undefined && !empty) return refusal;
  if (to !== undefined && best.copy === undefined)
    return 'it has no copy, so its services choose the node: leave out --to';
  const chosen = targets.find(({ node }) => node === (to ?? node));
  if (chosen === undefined)
    return `${to} is not up, or has no whole copy; choose ${targets.map(({ node }) => node).join(' or ')}`;
  const obstacles = [chosen.unfenced, chosen.obstacle].filter((one) => one !== undefined);
  return obstacles.length === 0 || force ? chosen : obstacles.join('; ');
}
