// `dependsOn`: the first replicas of a service wait until the services that it names are available. Later
// ones do not: a restarting database must not keep its clients down.

import type { Service } from '../../../model/objects.ts';
import { progressingType, stoppedReason } from '../../../model/services/progress.ts';
import type { View } from '../../state/view.ts';

/** Reason of the Progressing condition while a service waits for a dependency. */
export const dependencyMissing = 'DependencyMissing';

/** The first dependency that `service` waits for. Undefined if it may start or has started before. */
export function awaited(service: Service, view: View): string | undefined {
  const { dependsOn = [] } = service.spec;
  if (dependsOn.length === 0 || hasStarted(service, view)) return undefined;
  return dependsOn.find((name) => !isAvailable(view.services.get(name)));
}

function hasStarted({ metadata: { name, uid }, status }: Service, view: View): boolean {
  if (view.assignmentsOfService(name).some(({ spec }) => spec.serviceUid === uid)) return true;
  // A stopped service starts like a new one, so it waits again.
  const existing = status.conditions.find(({ type }) => type === progressingType);
  if (existing?.reason === stoppedReason || existing?.reason === dependencyMissing) return false;
  return view.revisionsOf(name).some((row) => row.serviceUid === uid && row.result === 'complete');
}

export const isAvailable = (service: Service | undefined): boolean =>
  service?.status.conditions.some(({ type, status }) => type === 'Available' && status === 'True') === true;
