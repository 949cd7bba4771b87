// Stopping and starting services. Their number of replicas stays the same.
// S1. Only these two commands change `spec.stopped`: an apply, an undo and a revert leave it alone, so no
//     revision contains it.
// S2. A rollout in progress resumes when the service is started; its deadline counts from then.

import type { ApplyResult } from '../../../model/command.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { currentOf } from './revision.ts';
import { type CommandOf, notFound, unmetPrecondition } from './validate.ts';

/** S1: `wanted` with the `stopped` flag of `before`. */
export function keepStopped(wanted: ServiceSpec, before: ServiceSpec | undefined): ServiceSpec {
  return before?.stopped === true ? { ...wanted, stopped: true } : wanted;
}

export function stopService(overlay: Overlay, command: CommandOf<'service.stop'>): ApplyResult {
  return change(overlay, command, (service) =>
    service.spec.stopped === true ? service : { ...service, spec: { ...service.spec, stopped: true } },
  );
}

export function startService(overlay: Overlay, command: CommandOf<'service.start'>): ApplyResult {
  return change(overlay, command, (service) => {
    if (service.spec.stopped !== true) return service;
    const { stopped: _stopped, ...spec } = service.spec;
    const isRolledOut = currentOf(overlay, service)?.result === 'complete';
    const rollout = isRolledOut ? {} : { rollout: { ...service.status.rollout, since: overlay.time } }; // S2
    return { ...service, spec, status: { ...service.status, ...rollout } };
  });
}

function change(
  overlay: Overlay,
  command: CommandOf<'service.stop' | 'service.start'>,
  changed: (service: Service) => Service,
): ApplyResult {
  const service = overlay.get('service', command.name);
  if (service === undefined) return notFound('Service', command.name);
  const unmet = unmetPrecondition(command, service);
  if (unmet !== undefined) return unmet;
  const object = changed(service);
  if (object !== service) overlay.put('service', object);
  return { kind: 'object', created: false, object };
}
