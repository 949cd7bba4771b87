// Whether clients still reach an app at the address of a node once a machine is lost (src/model/network/kept-address.ts).

import { isLoopback, isWildcard } from '../../../lib/address.ts';
import {
  isKeptAddress,
  type KeptAddress,
  lacksStandby,
  problemsOf,
} from '../../../model/network/kept-address.ts';
import { isVlanAssumed, lansOf, parentFor } from '../../../model/network/lan.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import type { Service } from '../../../model/objects.ts';
import { adoptedLabel } from '../../../model/volumes/conversion.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';
import { pending } from './hints.ts';

type Tables = Pick<View, 'nodes' | 'table'>;

const keptIn = (view: Tables): readonly KeptAddress[] =>
  [...view.table('address').values()].filter(isKeptAddress);

const boundAddressesOf = (services: readonly Service[]): readonly string[] =>
  services
    .flatMap(({ spec }) => servicePorts(spec).flatMap(({ address }) => address ?? []))
    .filter((address) => !isWildcard(address) && !isLoopback(address));

/** Clients know an adopted app by the address of its first machine, unless the user has turned that off. */
function usedBy(services: readonly Service[], view: Tables): readonly KeptAddress[] {
  const bound = boundAddressesOf(services);
  const homes = new Set(
    services
      .filter(
        ({ spec }) => spec.container?.network === 'host' || servicePorts(spec).some(({ publish }) => publish),
      )
      .map(({ metadata }) => metadata.labels[adoptedLabel]),
  );
  return keptIn(view).filter(
    (one) => bound.includes(one.spec.address) || (homes.has(one.spec.node) && lacksStandby(one)),
  );
}

/** The nodes at which the clients of an app arrive, wherever it runs. */
export const entrancesOf = (services: readonly Service[], view: Tables): readonly string[] =>
  usedBy(services, view)
    .map(({ spec, status }) => status.holder ?? spec.node)
    .filter((node) => view.nodes.get(node) !== undefined);

export function addressObstacles(
  services: readonly Service[],
  lost: string,
  view: Tables,
): readonly Obstacle[] {
  const used = usedBy(services, view);
  const unknown = boundAddressesOf(services).filter((one) => used.every(({ spec }) => spec.address !== one));
  return [
    ...used.flatMap((one) => obstacleAt(one, lost) ?? []),
    ...unknown
      .filter((address) => address.includes(':') || view.nodes.get(lost)?.status.address === address)
      .map((address) =>
        address.includes(':')
          ? obstacle(
              `a port is bound to ${address}, and no other node can answer at an IPv6 address`,
              unbindHint,
            )
          : pending(`${lost} has not reported its address ${address} yet`),
      ),
  ];
}

/** `nodes`: those on which the app would continue. */
export const vlanObstacles = (
  services: readonly Service[],
  nodes: readonly string[],
  view: Tables,
): readonly Obstacle[] =>
  nodes.flatMap((node) => {
    const { lans } = view.nodes.get(node)?.status ?? {};
    return services
      .flatMap(({ spec }) => lansOf(spec))
      .filter((lan) => isVlanAssumed(lan, lans))
      .map((lan) =>
        obstacle(
          `its address ${lan.address} is in a VLAN that the switch may not pass to ${node}`,
          `if it does, add the interface ${parentFor(lan, lans)} to the network settings of ${node}`,
        ),
      );
  });

const unbindHint = 'publish the port without an address';

/** Its other ports and its name still answer. */
const obstacle = (message: string, hint: string): Obstacle => ({
  kind: 'address',
  message,
  hint,
  isPartial: true,
});

function obstacleAt(kept: KeptAddress, lost: string): Obstacle | undefined {
  const { address, node, off } = kept.spec;
  const { state, holder = node, standby } = kept.status;
  const isServed = state !== 'pending' || holder !== node;
  if (isServed && (holder !== lost || standby.length > 0)) return undefined;
  const message = `its clients call ${address}, the address of ${node}`;
  if (off === true) return obstacle(`${message}, which is not kept`, `run \`orion address keep ${node}\``);
  const [problem] = problemsOf(kept);
  if (problem === undefined) return pending(`no other node is ready to answer at ${address}`);
  const hint = state === 'off' ? unbindHint : `see \`orion describe address/${kept.metadata.name}\``;
  return obstacle(`${message}, at which no other node can answer (${problem})`, hint);
}
