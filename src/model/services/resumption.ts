// The end of an app's exemption from cordons (`status.resumesOn`). Apply and the reconciler share it, so that they agree.

import { appNameOf } from '../apps.ts';
import type { Service } from '../objects.ts';
import { conditionOf, progressingType } from './progress.ts';
import { awaitsUpdate } from './updates.ts';

/** Whether it should run, and lacks a replica. */
export const isDown = (service: Service): boolean =>
  service.spec.stopped !== true && conditionOf(service, 'Available')?.status !== 'True';

const isBack = (one: Service): boolean =>
  !awaitsUpdate(one) &&
  (one.status.resumesOn === undefined ||
    one.spec.stopped === true ||
    (conditionOf(one, progressingType)?.reason === 'Complete' && !isDown(one)));

/** The services of the app of `service`, if that is exempt and runs again. Otherwise none. */
export function resumedMembers(service: Service, services: () => Iterable<Service>): readonly Service[] {
  if (service.status.resumesOn === undefined) return [];
  const members = [...services()].filter((one) => appNameOf(one) === appNameOf(service));
  return members.every(isBack) ? members : [];
}
