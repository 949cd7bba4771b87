// Words the refusals that the firewall has recorded (rules.ts) as warnings of the replicas that tried to connect.

import type { SegmentsRow } from '../../../src/model/network/segment-schema.ts';
import { refusalPrefixOf } from '../../../src/model/network/segments.ts';
import { routedAddressOf } from '../../../src/model/network/service-address.ts';
import { agentLimits } from '../../limits.ts';
import type { NetworkRecord } from '../../runtimes/containers/address-book.ts';

/** By assignment. `listing`: the set, as nft prints it. */
export function refusalsIn(
  listing: string,
  { closed }: SegmentsRow,
  networks: readonly NetworkRecord[],
): ReadonlyMap<string, readonly string[]> {
  const services = new Map(closed.map((name) => [routedAddressOf(name), name]));
  const clients = new Map(
    networks.flatMap(({ leases }) => leases.map((one) => [one.address, one.assignmentId] as const)),
  );
  const targets = new Map<string, Set<string>>();
  for (const [, from = '', to = ''] of listing.matchAll(/([\d.]{7,}) \. ([\d.]{7,})/g)) {
    const [client, target] = [clients.get(from), services.get(to)];
    if (client !== undefined && target !== undefined)
      targets.set(client, (targets.get(client) ?? new Set<string>()).add(target));
  }
  return new Map(
    [...targets].map(([client, names]) => [
      client,
      [...names].toSorted().slice(0, agentLimits.refusalWarningsMax).map(warningOf),
    ]),
  );
}

const warningOf = (target: string): string =>
  `${refusalPrefixOf(target)}, since they share no network: put both on a network with the same "name", or give ${target} "x-orion: { reachable: cluster }"`;
