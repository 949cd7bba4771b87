// Derives the networks that apps share from the services (src/model/network/shared-networks.ts).

import { groupBy } from '../../lib/group-by.ts';
import { isolationSetting, isStrictAt, keepsOneNetwork } from '../../model/network/segments.ts';
import {
  type NetworkName,
  sharedNetworkLimits,
  type SharedNetworks,
} from '../../model/network/shared-network-schema.ts';
import {
  joinsEngine,
  lowerCase,
  networkNamesOf,
  sees,
  writtenSubnetOf,
} from '../../model/network/shared-networks.ts';
import type { Service } from '../../model/objects.ts';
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
function findShared(services: readonly Service[]): {
  readonly claims: readonly { readonly service: Service; readonly name: NetworkName }[];
  readonly members: ReadonlySet<Service>;
} {
  if (services.every(({ spec }) => spec.networks === undefined)) return { claims: [], members: new Set() };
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
    ...services.filter((one) => joinsEngine(one.spec) && networkNamesOf(one).length > 0),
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

function derive(view: View): Sharing | undefined {
  const all = findShared([...view.services.values()]);
  if (all.members.size === 0) return undefined;
  const privileges = Privileges.in(view);
  const members = withinLimit(all.members, privileges.rows);
  const claims = all.claims.filter(({ service }) => members.has(service));
  const isStrict = isStrictAt(view.level, view.settings.get(isolationSetting)?.spec.data);
  const row = {
    members: Object.fromEntries(
      [...members].map((one) => [one.metadata.name, rowOf(one, privileges, isStrict)]),
    ),
    claims: claims.map(({ service, name }) => claimOf(service, name)),
  };
  const clients = Object.values(row.members);
  const offered = row.claims.filter((claim) => clients.some((client) => sees(row, client, claim)));
  return { row, offered: new Set(offered.map(({ service }) => service)) };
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
          creates: mode === 'create',
          subnet: writtenSubnetOf(network),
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
