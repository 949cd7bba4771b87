// Whether a developer could control the provider, and so log in as an admin. It is checked at each login of an admin.
//
// E1. A cluster without developers has nothing to protect.
// E2. Otherwise the setting must say where the provider runs. Its address does not tell: a public one can lead back into the cluster,
//     through the router or a tunnel. And a route of its host may be a developer's.
// E3. Apply then keeps developers from its app, secrets, routes and certificates (src/server/state/provider-protection.ts). This file
//     finds what they can still change.

import { type AppMember, appNameOf } from '../../model/apps.ts';
import { dnsSetting } from '../../model/network/dns-zones.ts';
import { mentionsIn } from '../../model/network/mentions.ts';
import { serviceZone } from '../../model/network/service-address.ts';
import type { Route, Service } from '../../model/objects.ts';
import {
  grantsOf,
  type OidcOptions,
  oidcSetting,
  providerHostOf,
} from '../../model/security/oidc-options.ts';
import { isWithin, mountsSetting, permittedDirectories } from '../../model/security/privileges.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { managedZoneOf, matchesHost, routesOfHost } from '../../server/state/provider-protection.ts';
import type { Rows } from '../../server/state/rows.ts';
import { isRouted } from './transport.ts';

const serviceSuffix = `.${serviceZone}`;

/** Why the provider may not grant `admin`, and what to change. Undefined if it may. */
export function exposureOf(rows: Rows, options: OidcOptions): string | undefined {
  const [developer] = developersIn(rows, options);
  if (developer === undefined) return undefined; // E1
  const refusal = `The provider may not grant admin, because a developer (${developer}) could control it.`;
  const { app, external } = options;
  if (app === undefined && !external)
    return `${refusal} Add \`app: NAME\` to ${oidcSetting} if it runs in this cluster, or else \`external: true\`.`; // E2
  const [way] =
    app === undefined ? waysToExternalHost(rows, providerHostOf(options)) : waysIntoApp(rows, options, app);
  return way && `${refusal} ${way}`;
}

function* developersIn(rows: Rows, options: OidcOptions): Generator<string> {
  for (const { metadata, spec } of rows.all('token'))
    if (spec.role === 'developer') yield `the token ${metadata.name}`;
  for (const { key, role } of grantsOf(options)) if (role === 'developer') yield `${key} in ${oidcSetting}`;
  for (const { metadata, spec } of rows.all('repository'))
    if (spec.role === 'developer' || spec.previews !== undefined) yield `the repository ${metadata.name}`;
  for (const { metadata, spec } of rows.all('hub'))
    if (spec.allow === 'developer') yield `the hub ${metadata.name}`;
}

function* waysIntoApp(rows: Rows, options: OidcOptions, app: string): Generator<string> {
  const members = [...rows.all('service'), ...rows.all('job')].filter((one) => appNameOf(one) === app);
  const services = members.flatMap(({ kind, metadata }) => (kind === 'Service' ? metadata.name : []));
  if (services.length === 0) yield `There is no app ${app}: correct \`app\` in ${oidcSetting}.`;
  if (!isRouted(rows, options))
    yield `No route with TLS serves ${new URL(options.issuer).host}: give the app ${app} a route for exactly this host.`;
  for (const route of routesOfHost(rows, providerHostOf(options)))
    if (!leadsOnlyTo(route, services))
      yield `The route ${route.metadata.name} leads to something other than the app ${app}: change or delete it.`;
  const names = members.map(({ metadata }) => metadata.name);
  for (const member of members) {
    yield* waysIntoMember(rows, member);
    if (member.kind === 'Service') yield* waysThroughOthers(rows, member, names);
  }
}

function* waysToExternalHost(rows: Rows, host: string): Generator<string> {
  if (host.endsWith(serviceSuffix))
    yield `${host} is a service of this cluster: give it a route, and set \`app\`.`;
  for (const route of rows.all('route'))
    if (matchesHost(route, host))
      yield `The route ${route.metadata.name} matches ${host}: delete it, or replace \`external\` with \`app\`.`;
  const zone = managedZoneOf(rows.get('setting', dnsSetting), host);
  if (zone !== undefined)
    yield `Developers can read the credentials of the DNS zone ${zone} in ${dnsSetting}: give the provider a host in another zone.`;
}

const leadsOnlyTo = ({ spec }: Route, services: readonly string[]): boolean =>
  [spec, spec.canary, spec.forwardAuth].every(
    (one) => one === undefined || services.includes(one.service ?? ''),
  );

function* waysIntoMember(rows: Rows, member: AppMember): Generator<string> {
  const { metadata, spec, status } = member;
  const { name } = metadata;
  if (spec.runtime !== 'container')
    yield `${name} shares its user with other processes: run it in a container.`;
  if (status.pushedImage?.byDeveloper === true)
    yield `A developer has pushed the image of ${name}: push it as an admin.`;
  const open = permittedDirectories(rows.get('setting', mountsSetting)?.spec.data);
  for (const { source } of spec.mounts ?? [])
    if (isWithin(source, open))
      yield `Developers can mount ${source}, as ${name} does: use a volume or another directory.`;
  for (const volume of volumeNamesOf(spec))
    for (const path of diskPathsOf(rows, volume))
      if (isWithin(path, open))
        yield `Developers can mount ${path}, which holds the volume ${volume}: move it to another disk.`;
}

/** A service outside the app counts even if it does not exist, since a developer can create it for a moment. */
function* waysThroughOthers(
  rows: Rows,
  { metadata: { name }, spec }: Service,
  own: readonly string[],
): Generator<string> {
  for (const network of spec.networks ?? [])
    yield `Other apps can take the names of services in the network ${network.name}: remove ${name} from it.`;
  const words = mentionsIn(spec, (setting) => rows.get('setting', setting)?.spec.data).keys();
  const mentioned = [...words].flatMap((word) =>
    word.endsWith(serviceSuffix) ? word.slice(0, -serviceSuffix.length) : [],
  );
  for (const other of [...(spec.dependsOn ?? []), ...mentioned])
    if (!own.includes(other)) yield `${name} uses the service ${other}: move that into the provider's app.`;
}

/** The paths of the volume's named disk, on any node. */
function diskPathsOf(rows: Rows, volume: string): readonly string[] {
  const disk = rows.get('volume', volume)?.spec.disk;
  return rows
    .all('node')
    .flatMap(({ spec }) => (spec.disks ?? []).flatMap(({ name, path }) => (name === disk ? path : [])));
}
