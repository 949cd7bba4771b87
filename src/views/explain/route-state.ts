// The target of a route and its readiness, shared by the CLI and the UIs.

import { servicePorts } from '../../model/network/published-ports.ts';
import type { Route, Service } from '../../model/objects.ts';
import { isAsleep } from '../../model/services/sleep.ts';

/** Finds a service by its name. */
export type ServiceOf = (name: string) => Pick<Service, 'spec' | 'status'> | undefined;

/** `web`, `web:admin`, `https://192.168.1.5`, `(dashboard)`, `-> https://example.org`. */
export function targetOfRoute({
  service,
  port,
  url,
  models,
  dashboard,
  redirect,
}: Omit<Route['spec'], 'path' | 'tls'>): string {
  if (dashboard === true) return '(dashboard)';
  if (models !== undefined) return models === '*' ? '(all models)' : `(models ${models.join(', ')})`;
  if (service === undefined) return url ?? `-> ${redirect ?? ''}`;
  return port === undefined ? service : `${service}:${port}`;
}

/** Ready replicas behind it; undefined without a service. */
export function readyBehind({ service }: Route['spec'], serviceOf: ServiceOf): number | undefined {
  return service === undefined ? undefined : (serviceOf(service)?.status.ready ?? 0);
}

/** Undefined while a replica is ready, or a request would start one. */
export function unreadyText(
  name: string,
  { spec, status }: Pick<Service, 'spec' | 'status'>,
): string | undefined {
  if (status.ready > 0 || isAsleep(spec)) return undefined;
  return spec.stopped === true ? `the service "${name}" is stopped` : `no replica of "${name}" is ready`;
}

/** Why clients get 503, judging by the services; undefined if they do not. */
export function routeProblem(spec: Route['spec'], serviceOf: ServiceOf): string | undefined {
  if (spec.maintenance === true) return 'maintenance';
  return firstProblem(spec, (target) => {
    const { service: name = '' } = target;
    const service = serviceOf(name);
    return targetProblem(target, serviceOf) ?? (service && unreadyText(name, service));
  });
}

/** The service or port that the route names, if it does not exist. */
export const missingTarget = (spec: Route['spec'], serviceOf: ServiceOf): string | undefined =>
  firstProblem(spec, (target) => targetProblem(target, serviceOf));

type Target = Pick<Route['spec'], 'service' | 'port'>;

function firstProblem(
  spec: Route['spec'],
  problemOf: (target: Target) => string | undefined,
): string | undefined {
  const ofAuth = spec.forwardAuth && problemOf(spec.forwardAuth);
  return ofAuth === undefined ? problemOf(spec) : `forwardAuth: ${ofAuth}`;
}

function targetProblem({ service: name, port }: Target, serviceOf: ServiceOf): string | undefined {
  if (name === undefined) return undefined;
  const service = serviceOf(name);
  if (service === undefined) return `there is no service "${name}"`;
  const ports = servicePorts(service.spec).filter(({ protocol }) => protocol === 'tcp');
  if (ports.length > 0 && (port === undefined || ports.some((one) => one.name === port))) return undefined;
  return `the service "${name}" has no port${port === undefined ? '' : ` "${port}"`}`;
}
