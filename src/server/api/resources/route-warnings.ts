// The warnings of an apply about routes that stay open, or serve nothing.

import type { Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { acmeSetting } from '../../../model/network/acme-options.ts';
import { isLocalHost } from '../../../model/network/private-hosts.ts';
import { coversHost } from '../../../model/network/route-names.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import type { View } from '../../state/view.ts';

/** Those of the same owners that seem to be of another file (src/model/network/route-files.ts). */
export function stayingRoutes(
  view: View,
  manifests: readonly Manifest[],
  { changes }: ApplyResponse,
): readonly string[] {
  const owners = new Set(
    manifests.flatMap((one) => (programsIn(one).length > 0 || one.routes !== undefined ? one.owner : [])),
  );
  const listed = new Set(changes.flatMap(({ kind, name }) => (kind === 'Route' ? name : [])));
  return [...view.table('route').values()].flatMap(({ metadata: { name, owner = '' } }) =>
    owners.has(owner) && !listed.has(name)
      ? `route "${name}" stays, because "${owner}" may have it in another file: \`orion delete route ${name}\` deletes it`
      : [],
  );
}

/** Those that get no certificate, because the user has chosen no public CA. */
export function routesWithoutCa(view: View, manifests: readonly Manifest[]): readonly string[] {
  if (view.settings.get(acmeSetting) !== undefined) return [];
  const certified = [...view.table('certificate').values()].flatMap(({ spec, status }) =>
    status.chain === undefined ? [] : spec.hosts,
  );
  const hosts = manifests
    .flatMap(({ routes = [] }) => routes)
    .flatMap(({ spec: { tls, host } }) => (tls === 'auto' ? (host ?? []) : []))
    .filter((host) => !isLocalHost(host) && !certified.some((one) => coversHost(one, host)));
  if (hosts.length === 0) return [];
  return [
    `HTTPS needs a certificate for ${[...new Set(hosts)].join(', ')}, and HTTP only redirects. To use Let's Encrypt and accept its terms: orion setting set ${acmeSetting} "email: ADDRESS"`,
  ];
}
