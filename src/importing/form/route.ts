// Turns the form of a route into a manifest. The fields that the form lacks stay as they are.

import { appNameOf } from '../../model/apps.ts';
import { documentOf } from '../../model/manifest/manifest.ts';
import { schemeOf } from '../../model/network/port-schemes.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import { nameOfRoute } from '../../model/network/route-names.ts';
import type { Route, Service } from '../../model/objects.ts';
import { bareHost } from './additions.ts';
import { takeName } from './variables.ts';

export interface RouteForm {
  readonly host: string;
  readonly path: string;
  /** Undefined for a route to something else, such as a URL. */
  readonly service: string | undefined;
  readonly port: string | undefined;
  readonly hasTls: boolean;
  readonly strip: boolean;
  readonly allow: string;
}

/** The ports that a route can lead to, those of HTTP first. */
export const routablePortsOf = ({ spec }: Service): ReturnType<typeof servicePorts> =>
  servicePorts(spec)
    .filter(({ protocol }) => protocol === 'tcp')
    .toSorted((a, b) => Number(schemeOf(b) === 'http') - Number(schemeOf(a) === 'http'));

export const targetIn = (service: Service): Pick<RouteForm, 'service' | 'port'> => ({
  service: service.metadata.name,
  port: routablePortsOf(service)[0]?.name,
});

export const formOfRoute = ({
  host = '',
  path,
  service,
  port,
  tls,
  strip,
  allow = [],
}: Route['spec']): RouteForm => ({
  host,
  path,
  service,
  port,
  hasTls: tls !== 'off',
  strip: strip === true,
  allow: allow.join(', '),
});

/** A new route belongs to the app of its service, and gets a name that is not `taken`. */
export function routeManifest(form: RouteForm, base: Route | Service, taken: Iterable<string>): object {
  const before = base.kind === 'Route' ? base.spec : undefined;
  const place = { host: bareHost(form.host) || undefined, path: form.path.trim() || '/' };
  const spec: Route['spec'] = {
    ...before,
    ...place,
    service: form.service,
    port: form.port,
    tls: !form.hasTls ? 'off' : before === undefined || before.tls === 'off' ? 'auto' : before.tls,
    strip: (form.strip && place.path !== '/') || undefined,
    allow: form.allow.match(/[^\s,]+/g) ?? undefined,
  };
  const name = before === undefined ? takeName(nameOfRoute(place), new Set(taken)) : base.metadata.name;
  return documentOf({ owner: appNameOf(base), services: [], routes: [{ name, spec }] });
}
