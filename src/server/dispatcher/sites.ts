// Sends agents the subnets, addresses and time zone that their replicas have on every node (src/model/services/site-schema.ts).
// A subnet comes from the app's file, or else from what the app has had, or else is one that no other app has.

import { appSubnets, gatewayIn, overlaps } from '../../model/network/app-ranges.ts';
import { type Bridge, bridgesOf } from '../../model/network/segments.ts';
import { canShare, networkKeyOf } from '../../model/network/shared-networks.ts';
import type { Service } from '../../model/objects.ts';
import { originsOf } from '../../model/services/mounted-files.ts';
import { mountsTimeZone } from '../../model/services/node-mounts.ts';
import { type AskedSubnet, siteLevel } from '../../model/services/site-schema.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { isStrict } from '../state/segments.ts';
import type { View } from '../state/view.ts';

type Subnet = Pick<AskedSubnet, 'subnet' | 'gateway' | 'origin'>;

export function withSite(assigned: Assigned, view: View): Assigned {
  const { service: name, workload } = assigned;
  if (view.level < siteLevel || workload.runtime !== 'container') return assigned;
  const service = view.services.get(name);
  const { app } = workload;
  const members = app === undefined ? [service ?? []].flat() : view.membersOf(app);
  const hasZone = mountsTimeZone(workload) && service?.spec.everyNode !== true;
  // The workload may have newer archives than those that were sent.
  const sent = view.revisionsOf(name).find(({ revision }) => revision === assigned.revision)?.spec;
  const origins = service === undefined ? [] : originsOf(service, sent ?? workload);
  if (members.length === 0 || (app === undefined && !hasZone && origins.length === 0)) return assigned;
  const zone = hasZone
    ? members.find(({ status }) => status.site?.timeZone)?.status.site?.timeZone
    : undefined;
  const subnets = bridgesOf(members, isStrict(view)).flatMap((bridge) => {
    const subnet = knownSubnetOf(bridge, members, view) ?? newSubnetsIn(view).get(`${app} ${bridge.part}`);
    return subnet === undefined
      ? []
      : withAddresses(bridge, subnet, members, { service, index: assigned.index });
  });
  const reserved = members.flatMap(({ status }) => status.site?.formerAddresses ?? []);
  const own = assigned.index === 0 ? (service?.status.site?.formerAddresses ?? []) : [];
  const former = reserved.length > 0 && { former: { own, reserved } };
  return {
    ...assigned,
    site: {
      subnets,
      ...former,
      ...(zone && { timeZone: zone.name }),
      ...(origins.length > 0 && { origins }),
    },
  };
}

/** `service` is undefined for a job. */
function withAddresses(
  bridge: Bridge,
  subnet: Subnet,
  members: readonly Service[],
  { service, index }: { readonly service: Service | undefined; readonly index: number },
): AskedSubnet {
  const { network, part, isShared } = bridge;
  const fixedOf = ({ spec }: Service): string | undefined =>
    subnet.origin === 'file'
      ? spec.networks?.find((one) => networkKeyOf(one.name) === network)?.address
      : undefined;
  const keptOf = ({ status }: Service): Readonly<Record<string, string>> =>
    status.site?.subnets?.find((one) => one.network === network && one.subnet === subnet.subnet)?.addresses ??
    {};
  const allFixed = members.flatMap((one) => fixedOf(one) ?? []);
  const fixed = service && index === 0 ? fixedOf(service) : undefined;
  const kept = service && keptOf(service)[index];
  const address = fixed ?? (allFixed.includes(kept ?? '') ? undefined : kept);
  return {
    ...subnet,
    network,
    part,
    ...(isShared && { isShared }),
    ...(address !== undefined && { address }),
    ...(fixed !== undefined && { isFixed: true }),
    reserved: [...new Set([...allFixed, ...members.flatMap((one) => Object.values(keptOf(one)))])],
  };
}

/** An app of an earlier level gets the subnets of its file with its next revision, since they restart it. */
function knownSubnetOf(
  { network, written }: Bridge,
  members: readonly Service[],
  view: View,
): Subnet | undefined {
  const isRevised = ({ metadata }: Service): boolean =>
    (view.revisionsOf(metadata.name).at(-1)?.level ?? 0) >= siteLevel;
  if (written !== undefined && members.some(isRevised)) return { ...written, origin: 'file' };
  const kept = members
    .flatMap(({ status }) => status.site?.subnets ?? [])
    .find((one) => one.network === network);
  return kept && { subnet: kept.subnet, gateway: kept.gateway, origin: 'kept' };
}

const cache = new WeakMap<View, { readonly index: number; readonly subnets: ReadonlyMap<string, Subnet> }>();

/** For the networks that have none yet, by app and part. The oldest app comes first, so a later one takes none of these. */
function newSubnetsIn(view: View): ReadonlyMap<string, Subnet> {
  const known = cache.get(view);
  if (known?.index === view.appliedIndex) return known.subnets;
  const apps = [...view.services.values()]
    .filter(({ spec }) => canShare(spec))
    .toSorted((a, b) => Date.parse(a.metadata.createdAt) - Date.parse(b.metadata.createdAt))
    .map(({ spec }) => spec.app ?? '');
  const taken: string[] = [];
  const lacking: string[] = [];
  for (const app of new Set(apps)) {
    const members = view.membersOf(app);
    for (const bridge of bridgesOf(members, isStrict(view))) {
      const own = knownSubnetOf(bridge, members, view);
      if (own === undefined) lacking.push(`${app} ${bridge.part}`);
      else taken.push(own.subnet);
    }
  }
  const free = appSubnets()
    .flat()
    .filter((subnet) => !taken.some((other) => overlaps(subnet, other)));
  const subnets = new Map(
    free
      .slice(0, lacking.length)
      .map((subnet, at) => [
        lacking[at] ?? '',
        { subnet, gateway: gatewayIn(subnet), origin: 'new' as const },
      ]),
  );
  cache.set(view, { index: view.appliedIndex, subnets });
  return subnets;
}

/** When the level rises, agents get their assignments again, and then report what the running replicas have. */
export class SiteLevel {
  #level: number | undefined;

  hasRisen(view: View): boolean {
    const hasRisen = (this.#level ?? view.level) < siteLevel && view.level >= siteLevel;
    this.#level = view.level;
    return hasRisen;
  }
}
