// The row from which agents and proxies learn of the kept addresses (src/model/network/kept-address.ts).

import { aliasAt, isKeptAddress, keptAddressesMax } from '../../model/network/kept-address.ts';
import type { NetworkRowOf } from '../../model/network/network-rows.ts';
import type { View } from '../state/view.ts';

/** The oldest comes first, so that a new one changes no alias. */
export function keptAddressesRow(view: Pick<View, 'table' | 'nodes'>): NetworkRowOf['addresses'] | undefined {
  const kept = [...view.table('address').values()]
    .filter(isKeptAddress)
    .map((one) => ({ one, order: `${one.metadata.createdAt} ${one.metadata.name}` }))
    .sort((a, b) => (a.order < b.order ? -1 : 1))
    .slice(0, keptAddressesMax)
    .flatMap(({ one: { spec, status } }, index) => {
      const { state, holder, services = [] } = status;
      if (state === 'off') return [];
      const { address, node } = spec;
      const isRemoved = view.nodes.get(node) === undefined;
      return { address, node, isRemoved, alias: aliasAt(index), state, holder, services };
    });
  return kept.length === 0 ? undefined : { kept };
}
