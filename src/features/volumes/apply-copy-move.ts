// Begins the move of a copy to another node. The controller of holders completes it (H6 of control/holders.ts).

import type { ApplyResult } from '../../model/command.ts';
import { obstacleToCopyMove } from '../../model/volumes/copy-moves.ts';
import { groupOf, groupsOf, holdersOf } from '../../model/volumes/groups.ts';
import { type CommandOf, notFound, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { startTask } from './apply-tasks.ts';

export function moveCopy(
  overlay: Overlay,
  { name, id, from, to }: CommandOf<'volume.moveCopy'>,
): ApplyResult {
  if (overlay.get('volume', name) === undefined) return notFound('Volume', name);
  const group = groupOf(groupsOf(overlay), name);
  if (group === undefined) return refused('CONFLICT', ['volume-without-data', name]);
  const holders = holdersOf(group);
  const obstacle = obstacleToCopyMove(group, { holders, from, to }, overlay);
  if (obstacle !== undefined)
    return refused('CONFLICT', ['task-blocked', name, 'copy', ['detail', obstacle]]);
  for (const volume of group.volumes) {
    const status = { ...volume.status, holders: [...holders, to].sort(), leavingHolder: from };
    overlay.put('volume', { ...volume, status });
  }
  return startTask(overlay, { kind: 'volume.startTask', name, id, task: 'copy' });
}
