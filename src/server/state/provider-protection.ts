// The provider in `orion-oidc` can log anyone in as an admin. So once the setting says where it runs (`app` or `external`), a developer
// may not change what serves its host. Its `app` is also privileged (privileged.ts), and the secrets of that app are reserved
// (secret-users.ts). src/features/oidc/exposure.ts finds the ways that these rules leave open.

import { dnsSetting, validZones, zoneOf } from '../../model/network/dns-zones.ts';
import { isPrivateHost } from '../../model/network/private-hosts.ts';
import { hostNamesFor } from '../../model/network/route-choice.ts';
import { coversHost } from '../../model/network/route-names.ts';
import type { Route, Setting } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import {
  type OidcOptions,
  oidcOptionsOf,
  oidcSetting,
  providerHostOf,
} from '../../model/security/oidc-options.ts';
import type { Rows } from './rows.ts';
import type { RowChange } from './view.ts';

export const oidcOptionsIn = (rows: Pick<Rows, 'get'>): OidcOptions | undefined =>
  oidcOptionsOf(rows.get('setting', oidcSetting));

export const routesOfHost = (rows: Rows, host: string): readonly Route[] =>
  rows.all('route').filter(({ spec }) => spec.host?.toLowerCase() === host);

/** Whether the host of `route` is `host`, or a wildcard that matches it. */
export const matchesHost = ({ spec }: Route, host: string): boolean =>
  spec.host !== undefined && [...hostNamesFor(host)].includes(spec.host.toLowerCase());

/** The zone of `host` for which `setting` has credentials, if that is `orion-dns`. */
export function managedZoneOf(setting: Setting | undefined, host: string): string | undefined {
  const zones = setting?.metadata.name === dnsSetting ? validZones(setting.spec.data) : [];
  return zoneOf(
    zones.filter((one) => 'secret' in one),
    host,
  )?.zone;
}

/** Why `change` needs the role admin, or undefined. */
export function providerProtection(rows: Rows, { before, after }: RowChange): Reason | undefined {
  const options = oidcOptionsIn(rows);
  if (options === undefined) return undefined;
  const row = [before, after].find((one) => servesHost(rows, one, options));
  return row && ['serves-provider', row.kind, row.metadata.name];
}

function servesHost(rows: Rows, row: RowChange['after'], options: OidcOptions): boolean {
  const host = providerHostOf(options);
  const isOwnRoute = row?.kind === 'Route' && row.spec.host?.toLowerCase() === host;
  // Without either option, peers still send the client secret to the route of a private host.
  if (options.app === undefined && !options.external) return isOwnRoute && isPrivateHost(host);
  // A developer who has read the credentials must not hide that by removing the zone. Peers call an `app` without DNS.
  if (row?.kind === 'Setting') return options.external && managedZoneOf(row, host) !== undefined;
  if (row?.kind === 'Certificate') return row.spec.hosts.some((one) => coversHost(one.toLowerCase(), host));
  if (row?.kind !== 'Route' || !matchesHost(row, host)) return false;
  // A host with its own routes never falls back to a wildcard.
  return isOwnRoute || routesOfHost(rows, host).length === 0;
}
