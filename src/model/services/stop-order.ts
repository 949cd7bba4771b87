// Services that stop together do so in the reverse order of their dependencies. The agent keeps that order among its replicas
// (agent/replicas/stop-order.ts), and the leader among stopped services (src/server/control/services/stop-order.ts).

import type { Service, ServiceSpec } from '../objects.ts';
import { dependenciesOf } from './dependencies.ts';
import { rolloutDefaults } from './rollout-policy.ts';

export const stopOrderLimits = {
  /** Direct and indirect dependencies of a service that wait for it. The nearest come first. */
  dependenciesMax: 64,
  /** How long an agent lets a replica wait for its dependents. The systemd unit for shutdowns allows for it. */
  waitMsMax: 600_000,
  /** How long a killed replica is still waited for. */
  killedMs: 5_000,
} as const;

type Depending = Pick<ServiceSpec, 'dependsOn' | 'container'>;

/** Includes indirect ones, because a service in between, such as a step, may have ended long ago. */
export function allDependenciesOf(
  spec: Depending,
  serviceOf: (name: string) => Service | undefined,
): readonly string[] {
  const names = new Set(dependenciesOf(spec).map(({ name }) => name));
  for (const name of names) {
    if (names.size >= stopOrderLimits.dependenciesMax) break;
    for (const next of dependenciesOf(serviceOf(name)?.spec ?? {})) names.add(next.name);
  }
  return [...names].slice(0, stopOrderLimits.dependenciesMax);
}

/** Those of `services` that depend on the service `name`, directly or not. */
export const dependentsOf = (
  name: string,
  services: Iterable<Service>,
  serviceOf: (name: string) => Service | undefined,
): readonly Service[] =>
  [...services].filter(({ spec }) => allDependenciesOf(spec, serviceOf).includes(name));

/** The longest time from the start of a replica's stop until it is killed. */
export function stopMsOf({ ports, stop, rollout }: Pick<ServiceSpec, 'ports' | 'stop' | 'rollout'>): number {
  const drainSeconds = ports.length === 0 ? 0 : (rollout?.drainSeconds ?? rolloutDefaults.drainSeconds);
  return (drainSeconds + stop.graceSeconds) * 1_000;
}
