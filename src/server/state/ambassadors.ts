// Derives from the services what their ambassadors show, and to which proxies (src/model/network/ambassador-schema.ts).
//
// B1. Only an admin's containers tell a proxy what to serve. A developer's could take over its hosts, or redefine its middlewares.
// B2. An adopted app is shown only to the proxies of its own host. That of another host may admit other clients.
// B3. The engine resolves the name of a container. A developer can change the label that has it, so it counts only as an admin's name.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import {
  type Ambassador,
  ambassadorLevel,
  type AmbassadorsRow,
} from '../../model/network/ambassador-schema.ts';
import { hostsIn } from '../../model/network/hosts.ts';
import { proxyKindOfService, socketProxiesOf } from '../../model/network/own-proxies.ts';
import { hasProxyLabels, listingOf } from '../../model/network/proxy-labels.ts';
import { hostsSetting } from '../../model/network/setting-names.ts';
import type { SharedNetworks } from '../../model/network/shared-network-schema.ts';
import { memberOf, networkKeyOf, networkNamesOf } from '../../model/network/shared-networks.ts';
import type { Service } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { firstNameOf, usualNameOf } from '../../model/services/compose-names.ts';
import { joinedServiceOf } from '../../model/services/container-options.ts';
import { mayComeFrom } from '../../model/volumes/conversion.ts';
import { Privileges } from './privileged.ts';
import type { View } from './view.ts';

/** A cache: the dispatcher asks for each assignment. */
const known = new WeakMap<View, { readonly index: number; readonly privileges: Privileges }>();

function privilegesIn(view: View): Privileges {
  const last = known.get(view);
  const privileges =
    last !== undefined && last.index === view.appliedIndex ? last.privileges : Privileges.in(view);
  known.set(view, { index: view.appliedIndex, privileges });
  return privileges;
}

/** B1. `service`: also `job/NAME`. Only an admin can change a privileged app. */
export function isUnlisted(service: string, view: View): boolean {
  if (view.level < ambassadorLevel) return false;
  const own = view.services.get(service);
  if (own !== undefined && isOfPreview(own)) return true;
  const privileges = privilegesIn(view);
  if (!privileges.isEnforced) return false;
  const isAdmins =
    own !== undefined &&
    view.revisionsOf(service).at(-1)?.byDeveloper !== true &&
    networkNamesOf(own).every(({ name, byDeveloper }) => name !== service || byDeveloper !== true);
  return !isAdmins && privileges.of(privileges.ownerNamed(service)) === undefined;
}

/** Compose's name of its container, unless a developer may have chosen that (B3). */
function ambassadorNameOf(service: Service, view: View): string {
  const [given, usual] = [firstNameOf(service), usualNameOf(service.metadata.name)];
  const privileges = privilegesIn(view);
  if (given === usual || !privileges.isEnforced || privileges.of(service) !== undefined) return given;
  const own = networkNamesOf(service).filter(({ byDeveloper }) => byDeveloper !== true);
  return own.some(({ name }) => name === given.toLowerCase()) ? given : usual;
}

/** The service whose container has the network of `service`. Undefined on the node's network, and without any. */
function networkOwnerOf({ metadata, spec }: Service): string | undefined {
  const network = spec.container?.network;
  return network === undefined ? metadata.name : joinedServiceOf(network);
}

const asksProxy = (service: Service, view: View): boolean =>
  hasProxyLabels(service.spec.container?.labels) && !isUnlisted(service.metadata.name, view);

/** The services at whose addresses a proxy reaches the containers that have labels for it, also without a shared network. */
export function labelledIn(view: View): ReadonlySet<string> {
  if (view.level < ambassadorLevel) return new Set();
  const labelled = [...view.services.values()].filter((one) => asksProxy(one, view));
  return new Set(labelled.flatMap((one) => networkOwnerOf(one) ?? []));
}

/** Those of the cluster, and those that an adoption has left under Compose. */
export function proxiesIn(
  view: View,
): readonly (AmbassadorsRow['proxies'][number] & { serves: readonly string[] })[] {
  const all = [...view.services.values()];
  const listed = Object.entries(hostsIn(view.settings.get(hostsSetting)?.spec.data)).flatMap(
    ([node, { proxies }]) => proxies.map((one) => Object.assign({ node }, one)),
  );
  const isEntryOf = ({ node, app }: (typeof listed)[number], service: Service): boolean =>
    appNameOf(service) === app && mayComeFrom(node, service.metadata.labels);
  const inCluster = all.flatMap((service) => {
    const kind = proxyKindOfService(service.spec);
    if (kind === undefined || isUnlisted(service.metadata.name, view)) return [];
    const sockets = socketProxiesOf(service, all).map(({ metadata }) => metadata.name);
    return {
      id: appNameOf(service),
      service: service.metadata.name,
      networks: (service.spec.networks ?? []).flatMap(({ name, engine }) => (engine ? name : [])),
      ...(kind === 'engine' && { readsLabels: true as const }),
      ...(sockets.length > 0 && { sockets }),
      serves: listed.filter((one) => isEntryOf(one, service)).flatMap(({ serves }) => serves),
    };
  });
  const underCompose = listed
    .filter((entry) => !all.some((one) => isEntryOf(entry, one)))
    .map(({ node, app, networks, serves }) => ({
      id: `${node}/${app}`,
      node,
      networks,
      readsLabels: true as const,
      serves,
    }));
  return [...inCluster, ...underCompose];
}

/** Those that it joins, and those on which it has an admin's names while others join them. */
function networksOf(
  member: SharedNetworks['members'][string] | undefined,
  claims: SharedNetworks['claims'],
  joined: readonly string[],
): Ambassador['networks'] {
  const own = member?.engine ?? [];
  const absent = joined
    .filter((name) => own.every((one) => one.name !== name))
    .map((name) => ({
      name,
      aliases: claims.filter(({ network }) => network === networkKeyOf(name)).map((one) => one.name),
      isAbsent: true as const,
    }));
  return [
    ...own.map(({ name, aliases, address }) => ({ name, aliases, address })),
    ...absent.filter(({ aliases }) => aliases.length > 0),
  ];
}

/** Undefined while no network is shared, and no container has labels for a proxy. */
export function ambassadorsIn(view: View, shared: SharedNetworks | undefined): AmbassadorsRow | undefined {
  if (view.level < ambassadorLevel) return undefined;
  const services = [...view.services.values()].filter(
    ({ spec }) => spec.runtime === 'container' && spec.app !== undefined && spec.stopped !== true,
  );
  if (shared === undefined && !services.some((one) => asksProxy(one, view))) return undefined;
  const proxies = proxiesIn(view);
  const joined = [
    ...new Set(
      Object.values(shared?.members ?? {}).flatMap(({ engine = [] }) => engine.map(({ name }) => name)),
    ),
  ];
  const claims = groupBy(
    shared?.claims.filter((one) => one.byDeveloper !== true) ?? [],
    (one) => one.service,
  );
  const entries = services.flatMap((service) => {
    const { metadata, spec } = service;
    const target = networkOwnerOf(service);
    const ofOwner =
      shared === undefined || target === undefined
        ? []
        : networksOf(memberOf(shared, target), [...(claims.get(target) ?? [])], joined);
    const isOwner = target === metadata.name;
    const isWanted = (isOwner && ofOwner.length > 0) || asksProxy(service, view);
    if (!isWanted || spec.everyNode === true || spec.container?.network === 'none') return [];
    const app = appNameOf(service);
    const servedBy = proxies.filter(({ id, serves }) => id === app || serves.includes(app)); // B2
    const ambassador: Ambassador = {
      app,
      name: ambassadorNameOf(service, view),
      target,
      networks: isOwner ? ofOwner : ofOwner.map(({ name }) => ({ name, aliases: [] })),
      listing: isUnlisted(metadata.name, view)
        ? undefined
        : listingOf(spec.container?.labels ?? {}, spec.env),
      servedBy: servedBy.some(({ readsLabels }) => readsLabels) ? servedBy.map(({ id }) => id) : undefined,
    };
    return [[metadata.name, ambassador] as const];
  });
  return {
    services: Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    proxies: proxies.map(({ serves: _serves, ...proxy }) => proxy),
  };
}
