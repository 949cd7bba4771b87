// Implements `VolumePlanner`, the port through which the core's controllers of services and drains ask about
// volumes.

import { operationSuspending } from '../../../model/holds/scope.ts';
import { placedAppOf, placedMembersOf } from '../../../model/scheduling/app.ts';
import { appOfKey } from '../../../server/control/app-reconciler.ts';
import type { VolumePlanner } from '../../../server/control/control.ts';
import { claimOfApp } from '../../../server/control/scheduler/app-placement.ts';
import type { ServicePlan } from '../../../server/control/services/service-reconciler.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { copiesToHandOver, groupsOn, obstacleToEvacuation } from './evacuation.ts';

export const volumePlanner: VolumePlanner = {
  groupsOn,
  obstacleToEvacuation,
  copiesToHandOver,
  planOfSuspended,
};

/**
 * The replicas stay as they are (X3 and X4 of src/model/volumes/operations.ts). Once they are stopped, the plan claims their
 * capacity, so that they can start again if the operation fails.
 */
function planOfSuspended(key: string, view: View): ServicePlan | undefined {
  const app = appOfKey(key);
  const members = app === undefined ? [view.services.get(key) ?? []].flat() : placedMembersOf(app, view);
  const [first] = members;
  const {
    phase,
    operation,
    node = operation?.to ?? '',
  } = (first && operationSuspending(first, rowsOf(view)))?.volume.status ?? {};
  // The users of a volume that has no data yet report what they wait for (dependencies.ts).
  if (phase !== 'ready' && (operation?.conversion === undefined || operation.step === 'preparing'))
    return undefined;
  // The app claims for its members.
  const claims = operation?.step !== 'preparing' && (first && placedAppOf(first)) === app;
  const claim = claims ? claimOfApp({ name: app ?? '', members, replicas: [] }, node) : undefined;
  return { commands: [], unplaced: false, claim };
}
