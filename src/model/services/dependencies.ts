// The services that a service or job waits for.

import type { AppMembers } from '../apps.ts';
import type { Service, ServiceSpec } from '../objects.ts';
import { joinedServiceOf, joinedServicesOf, namespaceOptions } from './container-options.ts';

/** Reasons of the Progressing condition while a service waits for a dependency, and when it waits in vain. */
export const dependencyMissing = 'DependencyMissing';
export const dependencyFailed = 'DependencyFailed';

export const waitForLevel = 6;

/** From this level, a container may be in a namespace of another app. */
export const joinedAppsLevel = 6;

/** A one-shot step of an app. Its dependents in the app wait until it has exited with status 0. */
export const isStep = ({ app, restart }: Partial<Pick<ServiceSpec, 'app' | 'restart'>>): boolean =>
  app !== undefined && restart === 'never';

export interface Dependency {
  readonly name: string;
  /** The field that names it. */
  readonly path: string;
  /** The container shares a namespace with it, so both are placed as one. */
  readonly isJoined: boolean;
}

export function dependenciesOf({
  dependsOn = [],
  container,
}: Pick<ServiceSpec, 'dependsOn' | 'container'>): readonly Dependency[] {
  const named = dependsOn.map((name, at) => ({ name, path: `dependsOn[${at}]`, isJoined: false }));
  if (container === undefined) return named;
  const joined = namespaceOptions.flatMap((option) => {
    const name = joinedServiceOf(container[option]);
    return name === undefined ? [] : { name, path: `container.${option}`, isJoined: true };
  });
  return [...named, ...joined];
}

/** The services of other apps that are in a namespace of `app`, and so do not run without it. */
export function guestsOf(app: AppMembers, all: readonly Service[]): readonly string[] {
  const own = new Set(app.services.map(({ metadata }) => metadata.name));
  return all
    .filter(
      ({ metadata, spec }) => !own.has(metadata.name) && joinedServicesOf(spec).some((one) => own.has(one)),
    )
    .map(({ metadata }) => metadata.name);
}

/** The services that `service` is restarted with, directly or through others. `members`: those of its app. */
export function restartCausesOf(service: Service, members: readonly Service[]): readonly Service[] {
  const causes = new Set(directCausesOf(service, members));
  for (const one of causes) for (const next of directCausesOf(one, members)) causes.add(next);
  return [...causes];
}

export const directCausesOf = ({ spec }: Service, members: readonly Service[]): readonly Service[] =>
  members.filter(({ metadata }) => spec.restartWith?.includes(metadata.name) === true);
