// Adapts a route for a preview. It is never less protected than in the manifest.

import type { ManifestRoute } from '../../model/command.ts';
import { isPrivateHost, isPrivateRoute, localAddresses } from '../../model/network/private-hosts.ts';
import { coversHost, nameOfRoute, placeOfRoute } from '../../model/network/route-names.ts';
import type { RouteSpec } from '../../model/network/route-schema.ts';
import { previewHost } from './preview-names.ts';
import { allowed, type PreviewScope } from './preview-scope.ts';

/** Undefined for a route that has no host name, or leads out of the preview. */
export function previewRoute(scope: PreviewScope, { name, spec }: ManifestRoute): ManifestRoute | undefined {
  const { service, redirect, auth, forwardAuth, path } = spec;
  const isOwn = service === undefined ? redirect !== undefined : scope.services.has(service);
  if (spec.host === undefined || /^[\d.]+$|:/.test(spec.host) || !isOwn)
    return scope.omit(`the route ${placeOfRoute(spec)}`, spec);
  const host = previewHost(spec.host, scope.label);
  const guard = forwardAuth?.service;
  return {
    name: name === nameOfRoute(spec) ? nameOfRoute({ host, path }) : scope.name(name),
    spec: allowed<RouteSpec>({
      path,
      port: spec.port,
      strip: spec.strip,
      headers: spec.headers,
      requestHeaders: spec.requestHeaders,
      // `nas` is private, but `LABEL.nas` is not.
      allow: isPrivateRoute(spec) && !isPrivateHost(host) ? localAddresses : spec.allow,
      bodyMax: spec.bodyMax,
      timeoutSeconds: spec.timeoutSeconds,
      sticky: spec.sticky,
      compress: spec.compress,
      errorPage: spec.errorPage,
      maintenance: spec.maintenance,
      host,
      service: service && scope.name(service),
      redirect: redirect && scope.text(redirect),
      tls: spec.tls === 'off' || isCovered(scope, spec.tls, host) ? spec.tls : 'auto',
      // Apply refuses the route if this secret is missing.
      auth: auth && scope.valueName('secret', auth),
      forwardAuth:
        guard !== undefined && scope.services.has(guard)
          ? { ...forwardAuth, service: scope.name(guard) }
          : forwardAuth,
      canary: undefined,
      url: undefined,
      verify: undefined,
      ca: undefined,
      models: undefined,
      public: undefined,
      dashboard: undefined,
    }),
  };
}

const isCovered = ({ view }: PreviewScope, certificate: string, host: string): boolean =>
  view
    .table('certificate')
    .get(certificate)
    ?.spec.hosts.some((covered) => coversHost(covered, host)) === true;
