// The entries that shared networks add to the hosts file of a container.

import { routedAddressOf } from '../../../src/model/network/service-address.ts';
import type { SharedNetworks } from '../../../src/model/network/shared-network-schema.ts';
import { namesSeenBy } from '../../../src/model/network/shared-networks.ts';
import type { Hosts } from './hosts-file.ts';

export function sharedHosts(shared: SharedNetworks | undefined, service: string | undefined): Hosts {
  const names = shared === undefined || service === undefined ? [] : [...namesSeenBy(shared, service)];
  // `NAME.orion` keeps its meaning.
  const others = names.filter(([name]) => !name.endsWith('.orion'));
  return new Map([
    ...lanHosts(shared?.lans ?? [], service),
    ...others.map(([name, owner]) => [name, routedAddressOf(owner)] as const),
  ]);
}

/** A name that several containers have, such as `app`, is left to the engine, which knows those of the same app. */
function lanHosts(lans: NonNullable<SharedNetworks['lans']>, service: string | undefined): Hosts {
  const own = new Set(lans.filter((one) => one.service === service).map(({ network }) => network));
  const all = lans
    .filter(({ network }) => own.has(network))
    .flatMap((one) => one.names.map((name) => [name, one] as const));
  const isUnique = (name: string, owner: string): boolean =>
    all.every(([other, one]) => other !== name || one.service === owner);
  return new Map(
    all
      .filter(([name, one]) => one.service !== service && isUnique(name, one.service))
      .map(([name, { address }]) => [name, address]),
  );
}
