// Names the cluster that an action changes.

import type { World } from '../model/world.ts';

/** Undefined without members. A member has the name that the hub gave it, whatever it calls itself. */
export const federatedName = (world: World, member: string | undefined): string | undefined =>
  member ?? (world.objects.Cluster.size > 0 ? world.cluster?.name : undefined);
