// Routes: applied with manifests, and deleted by them (removed-routes.ts) or separately.
// T1. Each host and path has one route, and a name belongs to the owner that applied it first.
// T2. Everything that a route names exists when it is created or changed. Its service may be deleted later:
//     the route then responds with 503, and applying it again changes nothing.
// T3. The dashboard shares its host with no other route, whose service would get its cookies and could script its pages.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { ApplyResult, ManifestRoute, ObjectChange } from '../../../model/command.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import { coversHost, placeOfRoute } from '../../../model/network/route-names.ts';
import type { Route } from '../../../model/objects.ts';
import { keepsNoSecrets } from '../../../model/security/security.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import type { Outcome } from './outcome.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

type Planned = Outcome['routes'][number];

/** The refusal for the routes of a request, or undefined if they can be applied. */
export function refusedRoutes(overlay: Overlay, outcome: Outcome): ApplyResult | undefined {
  const { routes } = outcome;
  if (!routes.some(({ path }) => path !== undefined)) return undefined;
  const conflicts = [...conflictsIn(overlay, routes), ...dashboardConflicts(routes)].slice(
    0,
    limits.issuesMax,
  );
  if (conflicts.length > 0) return refused('CONFLICT', ['route-taken'], conflicts);
  if (routes.length > limits.routesMax) return refused('CONFLICT', ['too-many-routes', limits.routesMax]);
  const issues = routes.flatMap((route) => missingFor(overlay, outcome, route)).slice(0, limits.issuesMax);
  if (issues.length === 0) return undefined;
  return refused('INVALID', ['route-unusable'], issues);
}

/** Finds the routes that share a host and path, or take a name of another owner (T1). */
function conflictsIn(overlay: Overlay, routes: readonly Planned[]): readonly Issue[] {
  const issues: Issue[] = [];
  const names = new Set<string>();
  const places = new Map<string, Planned>();
  // Existing routes come first, so that an issue refers to the request.
  for (const route of [...routes].sort(
    (a, b) => Number(a.path !== undefined) - Number(b.path !== undefined),
  )) {
    const { name, spec, owner, path } = route;
    const place = placeOfRoute(spec);
    const other = places.get(place);
    const existing = overlay.get('route', name);
    if (path !== undefined && existing !== undefined && existing.metadata.owner !== owner) {
      const message = `the route "${name}" belongs to "${existing.metadata.owner}", not to "${owner}"`;
      issues.push({ path, message });
    } else if (path !== undefined && other !== undefined) {
      const whose = other.owner === owner ? '' : ` of "${other.owner}"`;
      issues.push({ path, message: `${place} is served by the route "${other.name}"${whose}` });
    } else if (names.has(name)) {
      issues.push({ path: path ?? '', message: `another route is called "${name}": give this one a name` });
    }
    names.add(name);
    places.set(place, route);
  }
  return issues;
}

/** Finds the routes that share the dashboard's host (T3). */
function dashboardConflicts(routes: readonly Planned[]): readonly Issue[] {
  const dashboards = new Map(routes.filter(({ spec }) => spec.dashboard).map((one) => [one.spec.host, one]));
  return routes.flatMap(({ name, spec, path }) => {
    const dashboard = dashboards.get(spec.host);
    if (dashboard === undefined || spec.path === '/') return []; // T1 covers the same path
    const message = `the route "${name}" cannot share ${spec.host} with the dashboard: give one of them another host`;
    return [{ path: path ?? dashboard.path ?? '', message }];
  });
}

/** Finds what a new or changed route names, but does not exist (T2). */
function missingFor(
  overlay: Overlay,
  { services }: Outcome,
  { name: route, spec, path }: Planned,
): readonly Issue[] {
  const before = overlay.get('route', route)?.spec;
  if (path === undefined || (before !== undefined && same(before, spec))) return [];
  const issues: Issue[] = [];
  const add = (field: string, message: string): void => {
    issues.push({ path: `${path}.${field}`, message });
  };
  const { host, service, canary, tls, auth, forwardAuth } = spec;
  for (const [field, name, portField, port] of [
    ['service', service, 'port', spec.port],
    ['canary.service', canary?.service, 'port', spec.port],
    ['forwardAuth.service', forwardAuth?.service, 'forwardAuth.port', forwardAuth?.port],
  ] as const) {
    if (name === undefined) continue;
    const known = services.find((one) => one.name === name);
    if (known === undefined) {
      add(field, `there is no service "${name}": apply it before, or with this route`);
      continue;
    }
    const ports = servicePorts(known.spec).filter(({ protocol }) => protocol === 'tcp');
    if (ports.length === 0)
      add(field, `the service "${name}" has no port: add ports: [{ name: http }] to it`);
    else if (port !== undefined && !ports.some((one) => one.name === port)) {
      const names = ports.map((one) => one.name).join(', ');
      add(portField, `the service "${name}" has no port of this name: it has ${names}`);
    }
  }
  if (tls === 'off' && auth === undefined) return issues;
  const { cluster } = overlay.security;
  if (cluster?.mode !== 'locked') {
    add(tls === 'off' ? 'auth' : 'tls', keepsNoSecrets(cluster?.mode ?? 'open'));
    return issues;
  }
  if (auth !== undefined && overlay.get('secret', auth) === undefined) {
    add('auth', `there is no secret "${auth}": set it first, with \`orion secret set ${auth} -f FILE\``);
  }
  if (tls === 'off' || tls === 'auto') return issues;
  const hosts = overlay.get('certificate', tls)?.spec.hosts;
  if (hosts === undefined)
    add('tls', `there is no certificate "${tls}": write auto, off, or one that there is`);
  else if (host !== undefined && !hosts.some((covered) => coversHost(covered, host))) {
    add('tls', `the certificate "${tls}" is for ${hosts.join(', ')} alone`);
  }
  return issues;
}

/** Without `given`, the route stays in its file, or is new and in none. */
export function applyRoute(
  overlay: Overlay,
  owner: string,
  { name, spec }: ManifestRoute,
  given: Route['status'] | undefined,
): ObjectChange {
  const existing = overlay.get('route', name);
  const status = given ?? existing?.status ?? {};
  if (existing !== undefined && same(existing.spec, spec)) {
    if (!same(existing.status, status)) overlay.put('route', { ...existing, status });
    return { kind: 'Route', name, action: 'unchanged' };
  }
  const metadata = existing?.metadata ?? overlay.metadata({ name, labels: {}, owner });
  overlay.put('route', { kind: 'Route', metadata, spec, status });
  return { kind: 'Route', name, action: existing === undefined ? 'created' : 'updated' };
}

export function deleteRoute(overlay: Overlay, command: CommandOf<'route.delete'>): ApplyResult {
  const existing = overlay.get('route', command.name);
  if (existing === undefined) return notFound('Route', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  overlay.delete(existing);
  return { kind: 'deleted' };
}
