// Applies the replica counts of autoscaled services (src/features/autoscaling/autoscaler.ts).

import type { ApplyResult } from '../../../model/command.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { withinScale } from '../../../model/services/scaling.ts';
import { autoscalingLimitOf } from '../../../model/volumes/writers.ts';
import type { Overlay } from '../overlay.ts';
import { recordScaling } from './event.ts';
import { currentOf } from './revision.ts';
import { type CommandOf, stale } from './validate.ts';

/**
 * `wanted` for a service that has `replicas` now: with autoscaling, a manifest sets only the initial number.
 */
export function keepScale(wanted: ServiceSpec, replicas: number = wanted.replicas): ServiceSpec {
  return wanted.scale === undefined ? wanted : { ...wanted, replicas: withinScale(wanted.scale, replicas) };
}

export function autoscaleService(overlay: Overlay, command: CommandOf<'service.autoscale'>): ApplyResult {
  const service = overlay.get('service', command.service);
  const { scale } = service?.spec ?? {};
  if (
    service === undefined ||
    scale === undefined ||
    service.metadata.uid !== command.serviceUid ||
    service.metadata.generation !== command.generation
  ) {
    return stale(`service "${command.service}" has changed`);
  }
  const limit = autoscalingLimitOf(service, (name) => overlay.get('volume', name));
  const replicas = Math.min(withinScale(scale, command.replicas), limit);
  if (replicas === service.spec.replicas) return { kind: 'done' };
  const scaled: Service = { ...service, spec: { ...service.spec, replicas } };
  overlay.put('service', scaled);
  const row = currentOf(overlay, scaled);
  if (row !== undefined) overlay.putRevision({ ...row, spec: scaled.spec });
  recordScaling(overlay, service, replicas, command.message);
  return { kind: 'done' };
}
