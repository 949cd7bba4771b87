// Gives each route the file that it most likely came from (src/model/network/route-files.ts): that of its service.

import { groupBy } from '../../../lib/group-by.ts';
import { routeStatusFor } from '../../../model/network/route-files.ts';
import type { Overlay } from '../overlay.ts';

export function recordRouteFiles(overlay: Overlay): void {
  const services = groupBy(
    overlay.services().map(({ metadata }) => metadata),
    ({ owner }) => owner,
  );
  for (const route of overlay.routes()) {
    const own = services.get(route.metadata.owner) ?? [];
    const served = own.filter(({ name }) => name === route.spec.service);
    overlay.put('route', { ...route, status: routeStatusFor(served.length > 0 ? served : own) });
  }
}
