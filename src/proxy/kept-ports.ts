// The ports that this machine keeps for one app each (H1 of src/model/network/hosts.ts).

import { addressesOverlap } from '../model/network/listening-address.ts';
import type { NetworkRowOf } from '../model/network/network-rows.ts';
import type { NetworkTable } from './table.ts';

export type KeptPort = NetworkRowOf['kept']['ports'][number];

/** `nodes`: those of this machine. */
export const keptPortsOn = (table: NetworkTable, nodes: readonly string[]): readonly KeptPort[] =>
  (table.get('kept', 'ports')?.ports ?? []).filter(({ node }) => nodes.includes(node));

/** Whether a listener would be in the way of one of them. */
export const isKept = (
  kept: readonly KeptPort[],
  { protocol, port, address }: Pick<KeptPort, 'protocol' | 'port' | 'address'>,
): boolean =>
  kept.some(
    (one) => one.port === port && one.protocol === protocol && addressesOverlap(one.address, address),
  );
