// Compares what a container has on this node with what it has on every node (src/model/services/site-schema.ts).

import { isZoneName } from '../../../src/model/schedule-zones.ts';
import { mountsTimeZone } from '../../../src/model/services/node-mounts.ts';
import type { AskedSubnet, SiteReport } from '../../../src/model/services/site-schema.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { timeZoneOf } from '../../mounts/supplied.ts';
import type { AddressBook } from './address-book.ts';
import { networkNameOf, networksOf } from './app-bridges.ts';
import { hasOwnNetwork } from './container-network.ts';

function ownSubnetsOf({ workload, attachment, site }: Assigned): readonly AskedSubnet[] {
  const parts = hasOwnNetwork(workload) ? networksOf('', attachment).map(({ part }) => part) : [];
  return site?.subnets.filter(({ part }) => parts.includes(part)) ?? [];
}

/** The subnets and addresses that its file names, as a text. A change needs a new container. Undefined if it names none. */
export const fixedAddressesOf = (assigned: Assigned): string | undefined =>
  ownSubnetsOf(assigned)
    .filter(({ origin }) => origin === 'file')
    .map(({ subnet, gateway, address, isFixed }) => `${subnet} ${gateway} ${isFixed ? address : ''}`)
    .join() || undefined;

/** Leaves out a subnet that only stands in for the app's own. */
export function siteReportOf(assigned: Assigned, agentId: string, book: AddressBook): SiteReport | undefined {
  const { assignmentId, workload, site } = assigned;
  if (site === undefined) return undefined;
  const subnets = ownSubnetsOf(assigned).flatMap(({ network, part, origin, subnet: asked }) => {
    const record = book.find(networkNameOf(agentId, { app: workload.app ?? '', part }));
    const lease = record?.leases.findLast((one) => one.assignmentId === assignmentId);
    if (record === undefined || lease === undefined || (origin !== 'new' && record.subnet !== asked))
      return [];
    return { network, subnet: record.subnet, gateway: record.gateway, address: lease.address };
  });
  const timeZone = mountsTimeZone(workload) ? timeZoneOf() : '';
  return { subnets, ...(isZoneName(timeZone) && { timeZone }) };
}
