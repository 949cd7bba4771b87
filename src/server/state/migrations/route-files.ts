// Gives each route the file that it most likely came from (src/model/network/route-files.ts): that of its service. A route that may
// have been applied by itself gets none, so that no push or start deletes it. The next apply that lists it records its file.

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
    const served = own.filter(
      ({ name }) => name === route.spec.service && overlay.get('service', name)?.status.commit === undefined,
    );
    if (served.length > 0 || own.length === 0)
      overlay.put('route', { ...route, status: routeStatusFor(served) });
  }
}
