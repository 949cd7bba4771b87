// What the loss of a node's machine would do to the shared address and the services that do not move.

import { sharedAddressIn } from '../../model/network/shared-address.ts';
import type { Assignment } from '../../model/objects.ts';
import { isolationOfReplica } from '../../model/services/leases.ts';
import { isReady } from '../../model/services/replica.ts';
import type { LossResponse } from '../../protocol/api/api.ts';
import type { View } from '../state/view.ts';

export function addressWithout(node: string, view: View): LossResponse['address'] {
  const shared = sharedAddressIn(view);
  if (shared === undefined) return undefined;
  const { holder = node, standby } = shared.status;
  const { address } = shared.spec;
  if (holder !== node) return { address, outcome: 'stays' };
  return { address, outcome: standby.some((one) => one !== node) ? 'moves' : 'lost' };
}

/** `placement` also has the replicas that would be preempted on other nodes. */
export function servicesWithout(
  node: string,
  view: View,
  { placement, quorum }: Pick<LossResponse, 'placement' | 'quorum'>,
): { readonly continuing: readonly string[]; readonly ending: readonly string[] } {
  const displaced = new Set(placement.map(({ service, index }) => `${service}/${index}`));
  const survives = (replica: Assignment): boolean =>
    replica.spec.node !== node &&
    (quorum?.outcome !== 'lost' || isolationOfReplica(replica).onIsolation !== 'stop');
  const continuing: string[] = [];
  const ending: string[] = [];
  for (const {
    metadata: { name },
  } of view.services.values()) {
    const kept = view
      .assignmentsOfService(name)
      .filter((one) => isReady(one) && !displaced.has(`${name}/${one.spec.index}`));
    if (kept.some(survives)) continuing.push(name);
    else if (kept.length > 0) ending.push(name);
  }
  return { continuing: continuing.sort(), ending: ending.sort() };
}
