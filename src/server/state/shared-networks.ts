// Derives the networks that apps share from the services (src/model/network/shared-networks.ts).

import { groupBy } from '../../lib/group-by.ts';
import { ambassadorLevel } from '../../model/network/ambassador-schema.ts';
import { lansOf } from '../../model/network/lan.ts';
import { isolationSetting, isStrictAt, keepsOneNetwork } from '../../model/network/segments.ts';
import {
  type NetworkName,
  sharedNetworkLimits,
  type SharedNetworks,
} from '../../model/network/shared-network-schema.ts';
import {
  joinsEngine,
  lowerCase,
  networkKeyOf,
  networkNamesOf,
  sees,
  writtenSubnetOf,
} from '../../model/network/shared-networks.ts';
import type { Service } from '../../model/objects.ts';
import { adoptedLabel } from '../../model/volumes/conversion.ts';
import { labelledIn, proxiesIn } from './ambassadors.ts';
import { Privileges } from './privileged.ts';
import type { Rows } from './rows.ts';
import type { View } from './view.ts';

interface Sharing {
  readonly row: SharedNetworks;
  /** The services that another app sees. Only these open the ports of their images. */
  readonly offered: ReadonlySet<string>;
}

/** A cache: the dispatcher needs the result for each assignment and each service row. */
const known = new WeakMap<View, { readonly index: number; readonly sharing: Sharing | undefined }>();

/** Undefined if no network is shared. */
export function sharingIn(view: View): Sharing | undefined {
  const last = known.get(view);
  if (last !== undefined && last.index === view.appliedIndex) return last.sharing;
  const sharing = derive(view);
  known.set(view, { index: view.appliedIndex, sharing });
  return sharing;
}

/** The names on networks that several apps use, and the services that the row lists. */
function findShared(
  services: readonly Service[],
  labelled: ReadonlySet<string> = new Set(),
): {
  readonly claims: readonly { readonly service: Service; readonly name: NetworkName }[];
  readonly members: ReadonlySet<Service>;
} {
  if (labelled.size === 0 && services.every(({ spec }) => spec.networks === undefined))
    return { claims: [], members: new Set() };
  const names = services.flatMap((service) => networkNamesOf(service).map((name) => ({ service, name })));
  const claims = [...groupBy(names, ({ name }) => name.network).values()]
    .filter((all) => all.some(({ service }) => service.spec.app !== all[0]?.service.spec.app))
    .flat()
    .sort(
      ({ name: a }, { name: b }) =>
        Number(a.byDeveloper === true) - Number(b.byDeveloper === true) || a.since - b.since, // W2
    );
  const members = new Set([
    ...claims.map(({ service }) => service),
    ...services.filter(
      (one) => (joinsEngine(one.spec) || labelled.has(one.metadata.name)) && networkNamesOf(one).length > 0,
    ),
  ]);
  return { claims, members };
}

const namesInApp = ({ metadata, spec }: Service): readonly string[] =>
  [metadata.name].concat(spec.container?.aliases ?? [], spec.container?.hostname ?? []);

/** Estimates the bytes of each member without building the row, in which each repeats the names of its whole app. */
function weigh(members: ReadonlySet<Service>, rows: Pick<Rows, 'membersOf'>): ReadonlyMap<Service, number> {
  const ofApps = new Map<string, number>();
  const bytesOf = (service: Service): number => {
    const { app = '', networks, container } = service.spec;
    const ofApp = ofApps.get(app) ?? JSON.stringify(rows.membersOf(app).flatMap(namesInApp)).length;
    ofApps.set(app, ofApp);
    const claims = networkNamesOf(service).map((name) => claimOf(service, name));
    return ofApp + JSON.stringify([claims, networks, networks, container?.extraHosts]).length;
  };
  return new Map([...members].map((one) => [one, bytesOf(one)]));
}

/** About the size of the row for these services. */
export const sharedBytesOf = (services: readonly Service[], rows: Pick<Rows, 'membersOf'>): number =>
  [...weigh(findShared(services).members, rows).values()].reduce((sum, bytes) => sum + bytes, 0);

/** An undo can bring back names without the check of apply. Far beyond the limit, the largest members are left out. */
function withinLimit(members: ReadonlySet<Service>, rows: Rows): ReadonlySet<Service> {
  const kept = new Set(members);
  let total = 0;
  for (const [member, bytes] of [...weigh(members, rows)].sort(([, a], [, b]) => a - b)) {
    total += bytes;
    if (total > 2 * sharedNetworkLimits.rowBytesMax) kept.delete(member);
  }
  return kept;
}

function sharedLansOf(services: readonly Service[]): NonNullable<SharedNetworks['lans']> {
  const all = services.flatMap(({ metadata, spec }) =>
    lansOf(spec).map((lan) => ({ service: metadata.name, app: spec.app, lan })),
  );
  return [...groupBy(all, ({ lan }) => lan.network).values()]
    .filter((members) => new Set(members.map(({ app }) => app)).size > 1)
    .flat()
    .map(({ service, lan: { network, address, aliases = [] } }) => ({
      service,
      network,
      address,
      names: lowerCase(aliases),
    }));
}

function derive(view: View): Sharing | undefined {
  const labelled = labelledIn(view);
  const all = findShared([...view.services.values()], labelled);
  const lans = sharedLansOf([...view.services.values()]);
  if (all.members.size + lans.length === 0) return undefined;
  const privileges = Privileges.in(view);
  const members = withinLimit(all.members, privileges.rows);
  const claims = all.claims.filter(({ service }) => members.has(service));
  const isStrict = isStrictAt(view.level, view.settings.get(isolationSetting)?.spec.data);
  const spread = spreadOf(view, [...members]);
  const row = {
    members: Object.fromEntries(
      [...members].map((one) => [one.metadata.name, rowOf(one, privileges, isStrict, spread)]),
    ),
    claims: claims.map(({ service, name }) => claimOf(service, name)),
    ...(lans.length > 0 && { lans }),
  };
  const clients = Object.values(row.members);
  const offered = row.claims.filter((claim) => clients.some((client) => sees(row, client, claim)));
  // Through its ambassador, a container that orion does not run may be the only client.
  const joined = view.level < ambassadorLevel ? [] : [...members].filter(({ spec }) => joinsEngine(spec));
  const names = [...offered.map(({ service }) => service), ...joined.map(({ metadata }) => metadata.name)];
  return { row, offered: new Set([...names, ...labelled]) };
}

type Membership = NonNullable<SharedNetworks['members'][string]['engine']>[number];

/** What follows from the other members and nodes for a network of the engines. */
type Spread = (network: string) => Partial<Pick<Membership, 'creates' | 'subnet' | 'hasProxy'>>;

/**
 * A network that several apps join, or that a node has, exists wherever a member runs. It has the same subnet there as on the machine
 * from which its members were adopted, because they may trust that.
 */
function spreadOf(view: View, members: readonly Service[]): Spread {
  if (view.level < ambassadorLevel) return () => ({});
  const proxied = new Set(proxiesIn(view).flatMap(({ networks }) => networks));
  const joins = members.flatMap((service) =>
    (service.spec.networks ?? []).flatMap(({ name, engine }) =>
      engine === undefined ? [] : { name, service },
    ),
  );
  const apps = groupBy(
    members.flatMap((one) => networkNamesOf(one).map(({ network }) => ({ network, app: one.spec.app }))),
    ({ network }) => network,
  );
  const nodes = [...view.nodes.values()].toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  const spreads = new Map(
    [...groupBy(joins, ({ name }) => name)].map(([network, all]) => {
      const homes = all.flatMap(
        ({ service }) => view.nodes.get(service.metadata.labels[adoptedLabel] ?? '') ?? [],
      );
      const subnet = [...homes, ...nodes]
        .map(({ status }) => status.proxy?.subnets ?? {})
        .find((subnets) => Object.hasOwn(subnets, network))?.[network];
      const isShared = new Set(apps.get(networkKeyOf(network))?.map(({ app }) => app)).size > 1;
      const spread = {
        creates: isShared || subnet !== undefined,
        subnet,
        hasProxy: proxied.has(network) || undefined,
      };
      return [network, spread] as const;
    }),
  );
  return (network) => spreads.get(network) ?? {};
}

const claimOf = (
  { metadata }: Service,
  { network, name, byDeveloper }: NetworkName,
): SharedNetworks['claims'][number] => ({
  network,
  name,
  service: metadata.name,
  ...(byDeveloper && { byDeveloper }),
});

function rowOf(
  service: Service,
  privileges: Privileges,
  isStrict: boolean,
  spread: Spread,
): SharedNetworks['members'][string] {
  const { app = '', container, networks = [] } = service.spec;
  const own = networkNamesOf(service).filter(({ name }) => name === service.metadata.name);
  const byDeveloper = own.filter((one) => one.byDeveloper).map(({ network }) => network);
  const ofApp = privileges.rows.membersOf(app).flatMap(namesInApp);
  const extraHosts = (container?.extraHosts ?? []).map((entry) => entry.replace(/:.*/, ''));
  const extent = networks.every((one) => one.internal) ? ('all' as const) : ('this' as const);
  const engine = networks.flatMap(({ name, aliases = [], engine: mode, internal, address, ...network }) =>
    mode === undefined
      ? []
      : {
          name,
          aliases: lowerCase([service.metadata.name, ...aliases]),
          creates: mode === 'create' || spread(name).creates === true,
          subnet: writtenSubnetOf(network) ?? spread(name).subnet,
          hasProxy: spread(name).hasProxy,
          address,
          internal: internal && isStrict && !keepsOneNetwork(service) ? extent : undefined,
        },
  );
  return {
    app,
    networks: own.map(({ network }) => network),
    ownNames: lowerCase([...ofApp, ...extraHosts, 'localhost']),
    ...(privileges.protectionOfApp(app) !== undefined && { isPrivileged: true }),
    ...(byDeveloper.length > 0 && { byDeveloper }),
    ...(engine.length > 0 && { engine }),
  };
}
