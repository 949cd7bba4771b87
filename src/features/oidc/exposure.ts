// Whether a developer could control the provider, and so log in as an admin. It is checked at each login of an admin.
//
// E1. A cluster without developers has nothing to protect.
// E2. Otherwise the setting must say where the provider runs. Its address does not tell: a public one can lead back into the cluster,
//     through the router or a tunnel. And a route of its host may be a developer's.
// E3. Apply then keeps developers from its app, secrets, routes and certificates (src/server/state/provider-protection.ts). This file
//     finds what they can still change.
// E4. Anyone can start a login, and send an admin to its URL. So the provider must not return the code to a host that a developer can
//     serve, such as a former name of the dashboard that is still registered there.

import { isWithin } from '../../lib/posix-path.ts';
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
import { grantedMounts, permittedDirectories } from '../../model/security/privileges.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { mountsTextIn } from '../../server/state/apply/privileges.ts';
import { dashboardHosts } from '../../server/state/dashboard-protection.ts';
import { managedZoneOf, matchesHost, routesOfHost } from '../../server/state/provider-protection.ts';
import type { Rows } from '../../server/state/rows.ts';
import { sharersOfSecrets } from '../../server/state/secret-users.ts';
import { isRouted } from './transport.ts';

const serviceSuffix = `.${serviceZone}`;

/** The page to which the provider has returned the browser, and the URLs of the peers. */
export interface Callback {
  readonly redirectUri: string;
  readonly peerApis: readonly string[];
}

/** Why the provider may not grant `admin`, and what to change. Undefined if it may. */
export function exposureOf(rows: Rows, options: OidcOptions, callback: Callback): string | undefined {
  const [developer] = developersIn(rows, options);
  if (developer === undefined) return undefined; // E1
  const refusal = `The provider may not grant admin, because a developer (${developer}) could control it.`;
  const { app, external } = options;
  if (app === undefined && !external)
    return `${refusal} Add \`app: NAME\` to ${oidcSetting} if it runs in this cluster, or else \`external: true\`.`; // E2
  const [way = wayToCallback(rows, callback)] =
    app === undefined ? waysToExternalHost(rows, providerHostOf(options)) : waysIntoApp(rows, options, app);
  return way && `${refusal} ${way}`;
}

/** E4. Users call peers by any name, so only their port is known. */
function wayToCallback(rows: Rows, { redirectUri, peerApis }: Callback): string | undefined {
  const { hostname, port } = new URL(redirectUri);
  if (dashboardHosts(rows).includes(hostname) || peerApis.some((api) => new URL(api).port === port))
    return undefined;
  return `Developers can add a route for ${hostname}: give it one with \`dashboard: true\`, or open the dashboard at a peer.`;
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
  const members = programsIn(rows).filter((one) => appNameOf(one) === app);
  const services = members.flatMap(({ kind, metadata }) => (kind === 'Service' ? metadata.name : []));
  if (services.length === 0) yield `There is no app ${app}: correct \`app\` in ${oidcSetting}.`;
  if (!isRouted(rows, options))
    yield `No route with TLS serves ${new URL(options.issuer).host}: give the app ${app} a route for exactly this host.`;
  for (const route of routesOfHost(rows, providerHostOf(options)))
    if (!leadsOnlyTo(route, services))
      yield `The route ${route.metadata.name} leads to something other than the app ${app}: change or delete it.`;
  yield* waysThroughSharing(rows, app, members);
  const names = members.map(({ metadata }) => metadata.name);
  for (const member of members) {
    yield* waysIntoMember(rows, member);
    if (member.kind === 'Service') yield* waysThroughOthers(rows, member, names);
  }
}

const programsIn = (rows: Rows): readonly AppMember[] => [...rows.all('service'), ...rows.all('job')];

/** A program that shares a secret or a volume with the provider becomes privileged, but a developer may have written it. */
function* waysThroughSharing(rows: Rows, app: string, members: readonly AppMember[]): Generator<string> {
  for (const { row, use } of sharersOfSecrets(rows, app))
    if (use.purpose === 'program')
      yield `${row.metadata.name} also uses the secret ${use.secret}: give the app ${app} a new one of its own.`;
  const volumes = new Set(members.flatMap(({ spec }) => volumeNamesOf(spec)));
  for (const other of programsIn(rows).filter((one) => !members.includes(one)))
    for (const volume of volumeNamesOf(other.spec).filter((one) => volumes.has(one)))
      yield `${other.metadata.name} also mounts the volume ${volume}: remove that mount, or move it into the app ${app}.`;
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
  const open = [
    ...permittedDirectories(mountsTextIn(rows), rows.level),
    ...grantedMounts(programsIn(rows).filter((one) => appNameOf(one) !== appNameOf(member))).map(
      ({ source }) => source,
    ),
  ];
  for (const { source } of spec.mounts ?? [])
    if (isWithin(source, open) || open.some((one) => isWithin(one, [source])))
      yield `Developers can change files in ${source}, which ${name} mounts: use a volume or another directory.`;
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
