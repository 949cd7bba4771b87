// Translates `networks` of a service, which connect it to other projects (src/model/network/shared-networks.ts).

import { addressText, isContainerSubnet, isHostIn, parseRange } from '../../../model/network/app-ranges.ts';
import { type OwnProxy, proxiesOf } from '../../../model/network/hosts.ts';
import { asksEngine } from '../../../model/network/own-proxies.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { formerAddressLabel, siteLevel } from '../../../model/services/site-schema.ts';
import type { Field } from '../load/field.ts';
import { type App, definitionOf, externalNameOf, hostsOf, imageNameOf, type Member } from './app.ts';
import { isOnEveryNode } from './every-node.ts';
import { isInternalElsewhere } from './isolation.ts';
import { knownSubnetOf } from './known-subnets.ts';
import { containerNameOf } from './members.ts';

export interface JoinedNetwork {
  /** In the Compose file. */
  readonly key: string;
  /** In the engine, and in the cluster. */
  readonly name: string;
  /** `own`: Compose names it after the project. */
  readonly kind: 'external' | 'named' | 'own';
  readonly driver: string;
  readonly isInternal: boolean;
  readonly options: Field;
  readonly definition: Field;
}

const joinedByMember = new WeakMap<Member, readonly JoinedNetwork[]>();

/** The keys of its networks, each with the service's options for it. */
export function networksOf({ service }: Member): readonly (readonly [string, Field])[] {
  const listed = service.get('networks')?.entries() ?? [];
  return listed.length > 0 ? listed : [['default', service.part(null)]];
}

/** Empty for a container that is not on the network of its app. Throws INVALID for a network that is not defined. */
export function joinedNetworksOf(member: Member, app: App): readonly JoinedNetwork[] {
  const { project } = app;
  if (member.container['network'] !== undefined || isOnEveryNode(member)) return [];
  const joined =
    joinedByMember.get(member) ??
    networksOf(member).map(([key, options]): JoinedNetwork => {
      const isImplied = key === 'default' && project.model.get('networks')?.get(key) === undefined;
      const definition = isImplied
        ? options.part(null)
        : definitionOf(project, 'networks', options.part(key));
      const [external, named] = [externalNameOf(definition, key), definition.get('name')?.text()];
      const name = (external ?? named) || (external === undefined ? `${project.name}_${key}` : key);
      const known = external === undefined ? undefined : knownSubnetOf({ name }, app);
      return {
        key,
        name,
        kind: external === undefined ? (named ? 'named' : 'own') : 'external',
        driver: known?.driver ?? definition.get('driver')?.text() ?? 'bridge',
        isInternal:
          definition.get('internal')?.flag() === true ||
          (external !== undefined && isInternalElsewhere(external || key, app)),
        options,
        definition,
      };
    });
  joinedByMember.set(member, joined);
  return joined;
}

export const isBridge = ({ driver }: JoinedNetwork): boolean => driver === 'bridge' || driver === 'overlay';

/** The bridge networks that are external or have a `name`, which other projects can join. */
export const sharedNetworksOf = (member: Member, app: App): readonly JoinedNetwork[] =>
  joinedNetworksOf(member, app).filter((one) => one.kind !== 'own' && isBridge(one));

/** The nodes whose engine has the network. */
export const nodesWith = ({ cluster }: App, { name }: JoinedNetwork): readonly string[] =>
  (cluster?.stacks?.networks ?? []).filter((one) => one.name === name).map(({ node }) => node);

/** Those that the setting `orion-hosts` lists. */
export const ownProxiesOf = (member: Member, app: App): readonly OwnProxy[] =>
  proxiesOf(
    hostsOf(app),
    app.name,
    joinedNetworksOf(member, app).map(({ name }) => name),
  );

/** Its networks on which one of these is, or a proxy of the cluster. That may be the project's own. */
export function proxyNetworksOf(member: Member, app: App): readonly JoinedNetwork[] {
  const ofCluster =
    app.cluster?.stacks?.engineJoins?.filter((one) => one.isProxy && one.app !== app.name) ?? [];
  const names = new Set([
    ...ownProxiesOf(member, app).flatMap(({ networks }) => networks),
    ...ofCluster.map(({ network }) => network),
  ]);
  return joinedNetworksOf(member, app).filter(({ name }) => names.has(name));
}

/** Whether a proxy outside the app may serve it already. */
export const isBehindProxy = (member: Member, app: App): boolean =>
  app.cluster?.stacks?.isAdmin === true &&
  (ownProxiesOf(member, app).length > 0 ||
    sharedNetworksOf(member, app).some((one) => nodesWith(app, one).length > 0));

/** Other projects may name its addresses. So its subnet must be that of the engine's network, on which they are, and not of the app's own. */
function sharesSubnet(network: JoinedNetwork, app: App): boolean {
  const { name, kind } = network;
  const isShared =
    kind === 'named' ||
    app.cluster?.stacks?.engineJoins?.some((one) => one.network === name) === true ||
    (app.adapts && app.engineSubnets.some((one) => one.name === name && one.isShared === true));
  return isShared && addressesOn(network, app, false).subnet !== undefined;
}

export function setNetworks(member: Member, app: App): void {
  const { title, draft } = member;
  reportExternalLinks(member, app);
  const mayJoin = app.cluster?.stacks?.isAdmin !== false;
  const isProxy = asksEngine(imageNameOf(member));
  const joined = new Map(
    joinedNetworksOf(member, app).flatMap((one) => (isBridge(one) ? [[one.name, one]] : [])),
  );
  const ofProxies = new Set([
    ...proxyNetworksOf(member, app).map(({ name }) => name),
    ...Object.values(hostsOf(app))
      .flatMap(({ proxies }) => proxies)
      .flatMap((one) => (one.app === app.name && one.serves.length > 0 ? one.networks : [])),
  ]);
  const networks = [...joined.values()].map((one) => {
    const { key, name, kind, isInternal, options } = one;
    const names = [title, containerNameOf(app.project, title), ...(options.get('aliases')?.texts() ?? [])];
    const aliases = [...new Set(names)].filter((alias) => alias !== draft.name);
    const creates = (isProxy && (kind !== 'own' || key === 'default')) || sharesSubnet(one, app);
    const engine = mayJoin && (creates ? 'create' : (kind !== 'own' || ofProxies.has(name)) && 'join');
    const network: { name: string; aliases: string[]; internal?: true; engine?: string } = { name, aliases };
    if (isInternal) network.internal = true;
    if (engine !== false) network.engine = engine;
    return Object.assign(network, addressesOn(one, app, engine !== false));
  });
  const isImplied = networks.every(
    (one) =>
      one.name === `${app.project.name}_default` && (one.engine ?? one.internal ?? one.subnet) === undefined,
  );
  if (!isImplied) draft.set('networks', networks);
  if (joined.size > 0 && levelIn(app.cluster?.stacks) >= siteLevel) {
    for (const [at, address] of (app.formerAddresses.get(title) ?? []).entries())
      draft.label(`${formerAddressLabel}${at}`, address);
  }
  for (const one of sharedNetworksOf(member, app)) reportShared(one, app);
}

function reportShared(joined: JoinedNetwork, app: App): void {
  const { cluster, findings } = app;
  const network = `the ${joined.kind === 'external' ? 'external ' : ''}network ${joined.name}`;
  const nodes = nodesWith(app, joined).join(', ');
  findings.note(`On ${network}, apps reach each other by name on any node.`);
  if (cluster?.stacks?.isAdmin === false) {
    findings.add(
      nodes === '' ? 'note' : 'check',
      `Containers that orion does not run are out of reach on ${network}: only an admin can join the engine's network.`,
    );
  }
}

function reportExternalLinks(member: Member, app: App): void {
  const { service, draft } = member;
  for (const link of service.get('external_links')?.texts() ?? []) {
    const [name = '', alias = name] = link.split(':');
    const [network] = sharedNetworksOf(member, app);
    if (network === undefined)
      draft.todo(`Left out: external_links: ${link}. Put both services on a network with the same "name".`);
    else if (alias !== name)
      draft.todo(
        `Left out: external_links: ${link}. Add ${alias} to the aliases of ${name} on the network ${network.name}.`,
      );
    else
      draft.note(
        `Its external_links need no setting: it reaches ${name} if that is on the network ${network.name}.`,
      );
  }
}

interface Addresses {
  readonly subnet?: string;
  readonly gateway?: string;
  readonly address?: string;
}

/** The IPv4 subnet of a network and the address of a service there, as far as the app can have them. Throws INVALID. */
export function addressesOn(
  { definition, options, kind }: JoinedNetwork,
  app: App,
  joinsEngine: boolean,
): Addresses {
  const stacks = app.cluster?.stacks;
  if (levelIn(stacks) < siteLevel) return {};
  const field = options.get('ipv4_address');
  const address = field?.text() ? { address: field.text() } : {};
  const pools = kind === 'external' ? [] : (definition.get('ipam')?.get('config')?.items() ?? []);
  const pool = pools.find((one) => /^[\d.]+\/\d+$/.test(one.get('subnet')?.text() ?? ''));
  if (pool === undefined) return joinsEngine ? address : {};
  // Engines ignore the bits of the host.
  const { first, bits } = parseRange(pool.get('subnet')?.text() ?? '');
  const subnet = `${addressText(first - (first % 2 ** (32 - bits)))}/${bits}`;
  const gateway = pool.get('gateway')?.text();
  if (field !== undefined && address.address !== undefined && !isHostIn(subnet, address.address))
    throw field.error(`${address.address} is no address in the subnet ${subnet}`);
  if (stacks?.isAdmin === false && !isContainerSubnet(subnet)) {
    app.findings.say(`Left out: the subnet ${subnet}. Only an admin can name one outside 172.16.0.0/12.`);
    return {};
  }
  return { subnet, ...(gateway && { gateway }), ...address };
}
