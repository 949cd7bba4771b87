// The result of a request: every service and route as it would be, with the position of those that are in the
// request.

import type { Manifest, ManifestRoute, ManifestService } from '../../../model/command.ts';
import type { Job, Route, Service, ServiceSpec } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { removedRoutes } from './removed-routes.ts';
import type { CommandOf } from './validate.ts';

interface Placed {
  /** From the root of the request. Absent for an existing object that stays. */
  readonly path?: string;
}

export interface Outcome {
  readonly services: readonly (Pick<ManifestService, 'name' | 'spec'> & Placed)[];
  readonly routes: readonly (ManifestRoute & Placed & { readonly owner: string | undefined })[];
}

/** Several manifests are distinguished by their numbers. */
export const rootOf = (manifests: readonly Manifest[], number: number): string =>
  manifests.length === 1 ? '' : `[${number}].`;

export function outcomeOf(
  overlay: Overlay,
  request: Pick<CommandOf<'manifest.apply'>, 'manifests' | 'prune' | 'ifMatch' | 'ifNoneMatch'>,
): Outcome {
  const { manifests, prune } = request;
  const services = manifests.flatMap(({ services }, number) =>
    services.map(({ name, spec }, at) => {
      return { name, spec, path: `${rootOf(manifests, number)}spec.services[${at}]` };
    }),
  );
  const routes = manifests.flatMap(({ owner, routes = [] }, number) =>
    routes.map((route, at) => ({ ...route, owner, path: `${rootOf(manifests, number)}spec.routes[${at}]` })),
  );
  const gone = new Set(prune ? prunedBy(overlay, manifests) : removedRoutes(overlay, request));
  const listed = {
    Service: new Set(services.map(({ name }) => name)),
    Route: new Set(routes.map(({ name }) => name)),
  };
  const stays = (one: Service | Route): boolean => !gone.has(one) && !listed[one.kind].has(one.metadata.name);
  return {
    services: [
      ...services,
      ...overlay
        .services()
        .filter(stays)
        .map(({ metadata, spec }) => ({ name: metadata.name, spec })),
    ],
    routes: [
      ...routes,
      ...overlay
        .routes()
        .filter(stays)
        .map(({ metadata, spec }) => ({ name: metadata.name, owner: metadata.owner, spec })),
    ],
  };
}

/** The outcome of replacing one service's `spec`. Issue paths are relative to that service. */
export function outcomeWith(overlay: Overlay, name: string, spec: ServiceSpec): Outcome {
  const current = outcomeOf(overlay, { manifests: [], prune: false });
  const others = current.services.filter((one) => one.name !== name);
  return { ...current, services: [...others, { name, spec, path: '' }] };
}

/** The objects that the owners of `manifests` applied before and no longer list; services first. */
export function prunedBy(
  overlay: Overlay,
  manifests: readonly Manifest[],
): readonly (Service | Route | Job)[] {
  const owners = new Set(manifests.map(({ owner }) => owner));
  const services = new Set(manifests.flatMap(({ services }) => services.map(({ name }) => name)));
  const routes = new Set(manifests.flatMap(({ routes = [] }) => routes.map(({ name }) => name)));
  const jobs = new Set(manifests.flatMap(({ jobs = [] }) => jobs.map(({ name }) => name)));
  const isOwned = ({ metadata: { owner } }: Service | Route | Job): boolean =>
    owner !== undefined && owners.has(owner);
  return [
    ...overlay.services().filter((one) => isOwned(one) && !services.has(one.metadata.name)),
    ...overlay.routes().filter((one) => isOwned(one) && !routes.has(one.metadata.name)),
    ...overlay.jobs().filter((one) => isOwned(one) && !jobs.has(one.metadata.name)),
  ];
}
