// Stopping and starting services. Their number of replicas stays the same.
// S1. Only these two commands change `spec.stopped`: an apply, an undo and a revert leave it alone, so no
//     revision contains it.
// S2. A rollout in progress resumes when the service is started; its deadline counts from then.
// S3. A service that an update has stopped cannot be started before its data and its image fit. A stop keeps the update from starting it.

import { appNameOf } from '../../../model/apps.ts';
import type { ApplyResult } from '../../../model/command.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { awaitsUpdate, activeUpdate } from '../../../model/services/updates.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { currentOf } from './revision.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

/** S1: `wanted` with the `stopped` flag of `before`. */
export function keepStopped(wanted: ServiceSpec, before: ServiceSpec | undefined): ServiceSpec {
  return before?.stopped === true ? { ...wanted, stopped: true } : wanted;
}

export function stopService(overlay: Overlay, command: CommandOf<'service.stop'>): ApplyResult {
  return change(overlay, command, (service) => {
    const { spec, status } = service;
    const run = activeUpdate(service);
    if (spec.stopped !== true) return { ...service, spec: { ...spec, stopped: true } };
    if (run?.resumes !== true) return service;
    return {
      ...service,
      status: { ...status, update: { ...status.update, run: withField(run, 'resumes', undefined) } },
    }; // S3
  });
}

export function startService(overlay: Overlay, command: CommandOf<'service.start'>): ApplyResult {
  const held = overlay.get('service', command.name);
  if (held !== undefined && awaitsUpdate(held))
    return refused('CONFLICT', ['update-running', appNameOf(held)]); // S3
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
