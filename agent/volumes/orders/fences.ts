// Decides whether this node may acknowledge the fence of a group, which allows an automatic failover.
//
// F1. Every replica that mounts the group must have `onIsolation: stop`, both in the saved assignments and in the supervisor, which
//     starts its guard in the turn in which it learns of that. The next agent then stops it, too.

import { mountsVolume } from '../../../src/model/services/volumes.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';

/** F1. `replicas`: the saved ones, and those of the supervisor. */
export function acknowledgedFences(owned: readonly GroupOrder[], replicas: readonly Assigned[]): string[] {
  const unguarded = replicas.filter(({ onIsolation }) => onIsolation !== 'stop');
  return owned.flatMap(({ fence, volumes }) => {
    const isOpen = unguarded.some(({ workload }) => volumes.some(({ name }) => mountsVolume(workload, name)));
    return fence === undefined || isOpen ? [] : [fence];
  });
}
