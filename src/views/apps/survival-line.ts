// Says in one sentence whether an app survives the loss of its machine, with the first obstacle and its hint.

import type { AppView, Obstacle, PlannedApp } from '../../protocol/api/apps.ts';
import {
  allowsManualFailover,
  isLasting,
  isOneMachine,
  listed,
  lossText,
  needsTakeover,
  outlookOf,
  survivalWith,
} from './survival.ts';

/** More nodes than this are counted instead of named. */
const namedNodesMax = 3;

export const obstacleText = ({ message, hint }: Obstacle): string =>
  hint === undefined ? message : `${message}. To change that: ${hint}`;

/** Whether the app lacks nothing but further machines. */
export const needsOnlyMachines = ({ obstacles }: AppView['status']): boolean =>
  obstacles.some(isOneMachine) && outlookOf(obstacles.filter((one) => !isOneMachine(one))) !== 'no';

/** One line, such as "photos survives the loss of pi-1: it continues on pi-2 by itself." */
export function survivalLine({ metadata: { name }, status }: AppView): string {
  if (needsOnlyMachines(status))
    return `${name} runs on the cluster's only machine; \`orion cluster status\` shows what more would add.`;
  const outlook = outlookOf(status.obstacles);
  const losses = status.losses.filter(({ obstacles }) => outlookOf(obstacles) === outlook);
  const nodes = losses.map(({ node }) => node);
  const lost = nodes.length > namedNodesMax ? `any of ${nodes.length} nodes` : listed(nodes, 'or');
  const to = losses.length === 1 ? (losses[0]?.to ?? []) : [];
  return `${name} ${predicateOf({ ...status, name, node: lost || 'a machine', to })}`;
}

/** That line for one node, without the name at its start. */
export function predicateOf({ name, node, to, obstacles, ...data }: Omit<PlannedApp, 'survives'>): string {
  const outlook = outlookOf(obstacles);
  const reasons = obstacles.filter(
    (one) => isLasting(one) && (outlook !== 'no' || !allowsManualFailover(one)),
  );
  const [first] = reasons;
  const more = reasons.length > 1 ? ` (and ${reasons.length - 1} more: see \`orion get app ${name}\`)` : '';
  const why = first && `${obstacleText({ ...first, message: first.message + more })}.`;
  if (outlook === 'no') return `does not survive the loss of ${node}: ${why}`;
  const where = to.length === 0 || to.length > namedNodesMax ? '' : ` on ${listed(to, 'and')}`;
  const loss = lossText(data);
  const step = obstacles.some(needsTakeover) ? 'a takeover' : `\`orion volume failover app/${name}\``;
  const how = outlook === 'yes' ? `by itself${loss}.` : `only after ${step}${loss}: ${why}`;
  const passing = obstacles.find((one) => !isLasting(one));
  if (passing !== undefined && outlook !== survivalWith(obstacles)) {
    const now = survivalWith(obstacles) === 'no' ? '' : ' by itself';
    return `does not survive the loss of ${node}${now} yet: ${passing.message}. Once it is set up, it will continue${where} ${how}`;
  }
  return `survives the loss of ${node}${outlook === 'yes' ? `: it continues${where}` : ''} ${how}`;
}
