// Finds the routes that their owner's file no longer has (src/model/network/route-files.ts).

import { groupBy } from '../../../lib/group-by.ts';
import type { Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { fileMatcher, routeStatusFor } from '../../../model/network/route-files.ts';
import type { Route } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import type { CommandOf } from './validate.ts';

type Request = Pick<CommandOf<'manifest.apply'>, 'manifests' | 'ifMatch' | 'ifNoneMatch'>;

const removalLevel = 6;

/** The status of the routes of `owner` in `manifests`. */
export const routeStatusIn = (
  overlay: Overlay,
  manifests: readonly Manifest[],
  owner: string,
): Route['status'] =>
  overlay.level < removalLevel
    ? {}
    : routeStatusFor(manifests.filter((one) => one.owner === owner).flatMap(programsIn));

/** A request with a precondition edits one service, job or route, and is no file. */
export const isPartial = ({ ifMatch, ifNoneMatch }: Request): boolean =>
  ifMatch !== undefined || ifNoneMatch === true;

export function removedRoutes(overlay: Overlay, request: Request): readonly Route[] {
  if (overlay.level < removalLevel || isPartial(request)) return [];
  const { manifests } = request;
  const listed = new Set(manifests.flatMap(({ routes = [] }) => routes.map(({ name }) => name)));
  const files = new Map(
    [...groupBy(manifests, ({ owner }) => owner)].map(([owner, own]) => [owner, matcherOf(own)]),
  );
  return overlay
    .routes()
    .filter((route) => !listed.has(route.metadata.name) && files.get(route.metadata.owner ?? '')?.(route));
}

/** `manifests`: those of one owner. */
function matcherOf(manifests: readonly Manifest[]): (route: Route) => boolean {
  const workloads = manifests.flatMap(programsIn);
  if (workloads.length > 0 || manifests.some(({ routes }) => routes !== undefined))
    return fileMatcher(
      workloads,
      manifests.some(({ commit }) => commit !== undefined),
    );
  // A file with only a backup target or an alert is not the one of any route. One with nothing may be that of each.
  const isEmptied = manifests.every(({ sections }) => sections === undefined);
  return () => isEmptied;
}
