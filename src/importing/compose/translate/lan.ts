// The macvlan and ipvlan networks of a service, which become `container.lan` (src/model/network/lan.ts).
//
// Each engine would choose addresses by itself. So a container without `ipv4_address` gets one here, and keeps it: that of its service
// in the cluster, that of its original, or the first free one, as Docker would choose it.

import {
  addressText,
  containsRange,
  gatewayIn,
  isHostIn,
  parseRange,
} from '../../../model/network/app-ranges.ts';
import type { Lan, UsedSubnet } from '../../../model/network/lan-schema.ts';
import { isLanDriver, lanLevel, lansOf } from '../../../model/network/lan.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import { type App, type Member, withoutAbsent } from './app.ts';
import { gatewayOf } from './default-address.ts';
import { knownSubnetOf } from './known-subnets.ts';
import { containerNameOf } from './members.ts';
import { isBridge, type JoinedNetwork, joinedNetworksOf, networksOf } from './shared-networks.ts';

type Definition = Omit<UsedSubnet, 'name' | 'driver'>;

/** Call it before the other steps that concern networks: a container that is only in LANs is on no network of its app. */
export function setLans(member: Member, app: App): void {
  const { title, service, draft, container } = member;
  const joined = joinedNetworksOf(member, app);
  const usual = joined.length > 1 ? gatewayOf(joined) : undefined;
  const lans = joined
    .filter((one) => !isBridge(one))
    .flatMap((network) => {
      const { key, name, driver, options } = network;
      const definition = isLanDriver(driver) ? definitionOf(network, app) : undefined;
      const address = definition && addressOf(member, network, definition, app);
      if (definition === undefined || address === undefined || levelIn(app.cluster?.stacks) < lanLevel) {
        app.findings.todo(
          `Left out: the ${driver} network ${key}. ${hintFor(network, definition, address)}.`,
        );
        return [];
      }
      const { mode, subnet, gateway, parent } = definition;
      const mac =
        options.get('mac_address') ?? (network === firstOf(joined) ? service.get('mac_address') : undefined);
      const aliases = [
        title,
        containerNameOf(app.project, title),
        ...(options.get('aliases')?.texts() ?? []),
      ];
      draft.note(`It has the address ${address} on any node with an interface in ${subnet}.`, 'container');
      return withoutAbsent({
        network: name,
        driver,
        mode: mode === 'bridge' || mode === 'l2' ? undefined : mode,
        subnet,
        gateway,
        address,
        mac: mac?.text().toLowerCase().replaceAll('-', ':') || undefined,
        parent,
        ipv6: ipv6Of(network, definition, address),
        aliases: [...new Set(aliases)],
        defaultRoute: network === usual || undefined,
      });
    });
  if (lans.length === 0) return;
  container['lan'] = lans;
  if (!joined.some(isBridge)) container['network'] = 'none';
}

function hintFor(
  { driver }: JoinedNetwork,
  definition: Definition | undefined,
  address: string | undefined,
): string {
  if (!isLanDriver(driver)) return 'Publish the ports of its containers, or write "network_mode: host"';
  if (definition === undefined) return 'Name its IPv4 subnet in ipam, since orion cannot ask a DHCP server';
  return address === undefined ? 'It has no free address' : 'Complete the upgrade of the cluster';
}

const priorityOf = ({ options }: JoinedNetwork): number => options.get('priority')?.number() ?? 0;

const textOf = (field: Field | undefined, key: string): string | undefined =>
  field?.get(key)?.text() || undefined;

/** The one that gets the `mac_address` of the service. */
function firstOf(joined: readonly JoinedNetwork[]): JoinedNetwork | undefined {
  return joined.toSorted((a, b) => priorityOf(b) - priorityOf(a) || (a.key < b.key ? -1 : 1))[0];
}

function definitionOf(network: JoinedNetwork, app: App): Definition | undefined {
  const { kind, driver, definition, isInternal } = network;
  const known = knownSubnetOf(network, app);
  const pools = kind === 'external' ? [] : (definition.get('ipam')?.get('config')?.items() ?? []);
  const pool = pools.find((one) => /^[\d.]+\/\d+$/.test(textOf(one, 'subnet') ?? ''));
  const pool6 = pools.find((one) => textOf(one, 'subnet')?.includes(':'));
  if (pool === undefined) return known;
  const { first, bits } = parseRange(textOf(pool, 'subnet') ?? '');
  const subnet = `${addressText(first - (first % 2 ** (32 - bits)))}/${bits}`;
  const [options, range] = [definition.get('driver_opts'), textOf(pool, 'ip_range')];
  const reserved = (pool.get('aux_addresses')?.entries() ?? []).map(([, one]) => one.text());
  definition.get('ipam')?.get('driver')?.accept();
  return {
    subnet,
    gateway: isInternal ? undefined : (textOf(pool, 'gateway') ?? known?.gateway ?? gatewayIn(subnet)),
    range,
    parent: textOf(options, 'parent'),
    mode: textOf(options, `${driver}_mode`) ?? textOf(options, 'mode'),
    subnet6: definition.get('enable_ipv6')?.flag() === true ? textOf(pool6, 'subnet') : undefined,
    gateway6: textOf(pool6, 'gateway'),
    taken: [...reserved, ...(known?.taken ?? [])],
  };
}

/** Undefined if none is free. Throws INVALID. */
function addressOf(
  member: Member,
  network: JoinedNetwork,
  definition: Definition,
  app: App,
): string | undefined {
  const { subnet, gateway, range = subnet, taken = [] } = definition;
  const field = network.options.get('ipv4_address');
  if (field !== undefined && field.text() !== '') {
    if (!isHostIn(subnet, field.text()))
      throw field.error(`${field.text()} is no address in the subnet ${subnet}`);
    return field.text();
  }
  const { lans = [], nodeLans = [] } = app.cluster?.stacks ?? {};
  const members = [...app.members.values()];
  const written = members
    .flatMap(networksOf)
    .flatMap(([, options]) => options.get('ipv4_address')?.text() ?? []);
  member.service.spend(costOfSearch(written.length + members.length + lans.length));
  const earlier = [
    ...lans.filter(({ service }) => service === member.draft.name).map(({ address }) => address),
    ...(app.formerAddresses.get(member.title) ?? []),
  ].find((address) => isHostIn(subnet, address) && !written.includes(address));
  if (earlier !== undefined) return earlier;
  const used = new Set([
    gateway,
    ...taken,
    ...written,
    ...[...app.formerAddresses.values()].flat(),
    ...[...lans, ...members.flatMap((one) => lansOf<Lan>(one))].map(({ address }) => address),
    ...nodeLans.flatMap(({ links }) => links.map(({ address }) => address?.replace(/\/.*/, ''))),
  ]);
  const { first } = parseRange(range);
  // One of that many addresses is free, unless the range ends before.
  return Array.from({ length: used.size + 2 }, (_, at) => addressText(first + at)).find(
    (address) => containsRange(range, address) && isHostIn(subnet, address) && !used.has(address),
  );
}

/** Without `ipv6_address`, it ends with the bits of the IPv4 address, which no other container has. */
function ipv6Of(
  { options }: JoinedNetwork,
  { subnet6, gateway6 }: Definition,
  ipv4: string,
): object | undefined {
  const prefix = /^(.+::)\/\d\d$/.exec(subnet6 ?? '')?.[1];
  const { first } = parseRange(ipv4);
  const derived = prefix && `${prefix}${(first >>> 16).toString(16)}:${(first & 0xff_ff).toString(16)}`;
  const address = subnet6 && (options.get('ipv6_address')?.text() || derived);
  return address ? withoutAbsent({ subnet: subnet6, gateway: gateway6, address }) : undefined;
}
