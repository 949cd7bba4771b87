// The nodes that would be short of memory after the loss of another, by what their replicas were measured to use. Pure.

import { groupBy } from '../../../lib/group-by.ts';
import { appNameOf } from '../../../model/apps.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import type { LossResponse } from '../../../protocol/api/api.ts';
import type { CrowdedNode } from '../../../protocol/api/dry-run.ts';
import type { View } from '../../state/view.ts';
import { isCrowded, loadOf, type MeasuredMemory, withoutEstimates } from './load.ts';

/** A replica that waits for a manual failover counts on the node of that failover. */
export function crowdedNodes(
  view: View,
  { placement, apps = [] }: Pick<LossResponse, 'placement' | 'apps'>,
  memory: MeasuredMemory | undefined,
): readonly CrowdedNode[] {
  const manual = new Map(
    apps.filter(({ survives }) => survives === 'manual').map(({ name, to }) => [name, to[0]]),
  );
  const arrivals = placement.flatMap(({ service: name, node }) => {
    const service = view.services.get(name);
    return service === undefined ? [] : { service, to: node ?? manual.get(appNameOf(service)) ?? '' };
  });
  const displaced = new Set(placement.map(({ service, index }) => `${service} ${index}`));
  return [...groupBy(arrivals, ({ to }) => to)].flatMap(([name, arriving]) => {
    const node = view.nodes.get(name);
    const staying = view
      .assignmentsOfNode(name)
      .filter((one) => isActiveReplica(one) && !displaced.has(`${one.spec.service} ${one.spec.index}`));
    const replicas = [...staying, ...arriving.map(({ service }) => service)];
    const load = loadOf(replicas, withoutEstimates(memory));
    // Reservations alone may fill a node.
    const isMeasured = load.bytes > loadOf(replicas, undefined).bytes;
    return node !== undefined && isMeasured && isCrowded(node, load)
      ? { node: name, neededBytes: load.bytes, memoryBytes: node.status.capacity.memory }
      : [];
  });
}
