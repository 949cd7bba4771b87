// Whether a volume of this node may be used only while the node has a leader.

import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';

export const isFenced = (group: GroupOrder | undefined, uid: string): boolean =>
  group?.fence !== undefined && group.spared?.volumes.includes(uid) !== true;
