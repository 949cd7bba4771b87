// The plan of a service or an app that an operation of its volume suspends (X3 and X4 of src/model/volumes/operations.ts).
// Its replicas stay as they are. Once they are stopped it claims their capacity, so that they can start again if the operation fails.

import { suspendingVolume } from '../../../model/volumes/operations.ts';
import { appOfKey } from '../../../server/control/app-reconciler.ts';
import { claimOfApp } from '../../../server/control/scheduler/app-placement.ts';
import type { ServicePlan } from '../../../server/control/services/service-reconciler.ts';
import type { View } from '../../../server/state/view.ts';
import { rowsOf } from './operation-rows.ts';

/** Undefined unless it is suspended. `key`: that of a service or an app. */
export function planOfSuspended(key: string, view: View): ServicePlan | undefined {
  const app = appOfKey(key);
  const members = app === undefined ? [view.services.get(key) ?? []].flat() : view.membersOf(app);
  const [first] = members;
  const { phase, operation, node = '' } = (first && suspendingVolume(first, rowsOf(view)))?.status ?? {};
  // The users of a volume that has no data yet report what they wait for (dependencies.ts).
  if (phase !== 'ready') return undefined;
  // The app claims for its members.
  const claims = operation?.step !== 'preparing' && first?.spec.app === app;
  const claim = claims ? claimOfApp({ name: app ?? '', members, replicas: [] }, node) : undefined;
  return { commands: [], unplaced: false, claim };
}
