// Derives the networks that apps share from the services (src/model/network/shared-networks.ts).

import { groupBy } from '../../lib/group-by.ts';
import type { NetworkName, SharedNetworks } from '../../model/network/shared-network-schema.ts';
import { joinsEngine, lowerCase, networkNamesOf, sees } from '../../model/network/shared-networks.ts';
import type { Service } from '../../model/objects.ts';
import { Privileges } from './privileged.ts';
import type { View } from './view.ts';

interface Sharing {
  readonly row: SharedNetworks;
  /** The services that another app sees. Only these open the ports of their images. */
  readonly offered: ReadonlySet<string>;
}

/** Each assignment and each row of a service asks. */
const known = new WeakMap<View, { readonly index: number; readonly sharing: Sharing | undefined }>();

/** Undefined if no network is shared. */
export function sharingIn(view: View): Sharing | undefined {
  const last = known.get(view);
  if (last !== undefined && last.index === view.appliedIndex) return last.sharing;
  const sharing = derive(view);
  known.set(view, { index: view.appliedIndex, sharing });
  return sharing;
}

function derive(view: View): Sharing | undefined {
  const services = [...view.services.values()];
  if (services.every(({ spec }) => spec.networks === undefined)) return undefined;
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
  if (members.size === 0) return undefined;
  const privileges = Privileges.in(view);
  const row = {
    members: Object.fromEntries([...members].map((one) => [one.metadata.name, rowOf(one, privileges)])),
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

function rowOf(service: Service, privileges: Privileges): SharedNetworks['members'][string] {
  const { app = '', container, networks = [] } = service.spec;
  const own = networkNamesOf(service).filter(({ name }) => name === service.metadata.name);
  const byDeveloper = own.filter((one) => one.byDeveloper).map(({ network }) => network);
  const ofApp = privileges.rows
    .membersOf(app)
    .flatMap(({ metadata, spec }) =>
      [metadata.name].concat(spec.container?.aliases ?? [], spec.container?.hostname ?? []),
    );
  const extraHosts = (container?.extraHosts ?? []).map((entry) => entry.replace(/:.*/, ''));
  const engine = networks.flatMap(({ name, aliases = [], engine: mode }) =>
    mode === undefined
      ? []
      : { name, aliases: lowerCase([service.metadata.name, ...aliases]), creates: mode === 'create' },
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
