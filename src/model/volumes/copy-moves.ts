// When the copy of a group may move from one holder to another node. Apply and the plan of a rebalance share this rule.

import type { VolumeGroup } from './groups.ts';
import { obstacleInCordon, obstacleOnNode, type OperationRows } from './operations.ts';
import { disksOf, obstacleInDisks } from './places.ts';

interface CopyMove {
  /** Before the move. */
  readonly holders: readonly string[];
  readonly from: string;
  readonly to: string;
}

export function obstacleToCopyMove(
  { node, volumes }: VolumeGroup,
  { holders, from, to }: CopyMove,
  rows: OperationRows,
): string | undefined {
  if (!holders.includes(from)) return `${from} keeps no copy of it`;
  if (to === node || holders.includes(to)) return `${to} has its data already`;
  if (volumes.some(({ status }) => status.leavingHolder !== undefined))
    return 'one of its copies is moving: wait for it';
  if (volumes.some(({ spec }) => spec.sync === true))
    return 'the copies of a synchronous volume follow its mirror';
  return (
    obstacleOnNode(to, rows) ??
    obstacleInCordon(to, rows) ??
    obstacleInDisks(rows.get('node', to), disksOf(volumes))
  );
}
