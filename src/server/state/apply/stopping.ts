// Stopping and starting services. Their number of replicas stays the same.
// S1. Only these two commands change `spec.stopped`: an apply, an undo and a revert leave it alone, so no
//     revision contains it.
// S2. A rollout in progress resumes when the service is started; its deadline counts from then.
// S3. A service that an update has suspended starts only once its data and its image fit. A stop keeps the update from starting it.
// S4. The jobs of a stopped app start with its last service, because `orion start FILE` starts one service after the other.

import type { ApplyResult } from '../../../model/command.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { ejectedAnnotation, ejectingAnnotation } from '../../../model/services/compose-names.ts';
import { activeUpdate, awaitsUpdate } from '../../../model/services/updates.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';
import { startsAgain } from './ended-services.ts';
import { maybeStartJobs } from './job-stop.ts';
import { preemptUpdates } from './preemption.ts';
import { currentOf, repeatRevision } from './revision.ts';
import { type CommandOf, notFound, unmetPrecondition } from './validate.ts';

/** S1: `wanted` with the `stopped` flag of `before`. */
export function keepStopped(wanted: ServiceSpec, before: ServiceSpec | undefined): ServiceSpec {
  return before?.stopped === true ? { ...wanted, stopped: true } : wanted;
}

export function stopService(overlay: Overlay, command: CommandOf<'service.stop'>): ApplyResult {
  const services = [overlay.get('service', command.name) ?? []]
    .flat()
    .filter((one) => activeUpdate(one)?.image !== undefined);
  preemptUpdates(overlay, 'stop', { services, volumes: [] }, `${command.name} was stopped meanwhile`);
  return change(overlay, command, stopped);
}

const stopped = (service: Service): Service =>
  withResumes({ ...service, spec: { ...service.spec, stopped: true } }, undefined);

/** For a stopped service. Its next start removes both marks. */
export function markEjection(
  overlay: Overlay,
  name: string,
  { isEjected, isInterrupted }: Readonly<Record<'isEjected' | 'isInterrupted', boolean>>,
): void {
  const service = overlay.get('service', name);
  if (service === undefined) return;
  const { [ejectingAnnotation]: _ejecting, ...others } = service.metadata.annotations;
  const annotations = {
    ...others,
    ...(isEjected && { [ejectedAnnotation]: 'true' }),
    ...(isInterrupted && { [ejectingAnnotation]: 'true' }),
  };
  if (!same(annotations, service.metadata.annotations))
    overlay.put('service', { ...service, metadata: { ...service.metadata, annotations } });
}

export function startService(overlay: Overlay, command: CommandOf<'service.start'>): ApplyResult {
  const held = overlay.get('service', command.name);
  if (held !== undefined) maybeStartJobs(overlay, held); // S4
  if (held !== undefined && startsAgain(overlay, held) && unmetPrecondition(command, held) === undefined) {
    repeatRevision(overlay, held);
    return { kind: 'object', created: false, object: overlay.get('service', command.name) ?? held };
  }
  return change(overlay, command, (service) => {
    if (service.spec.stopped !== true) return service;
    const {
      [ejectedAnnotation]: _ejected,
      [ejectingAnnotation]: _ejecting,
      ...annotations
    } = service.metadata.annotations;
    const started = withNewDeadline(overlay, {
      ...service,
      metadata: { ...service.metadata, annotations },
      spec: withField(service.spec, 'stopped', undefined),
    });
    return awaitsUpdate(service) ? withResumes(started, true) : started; // S3
  });
}

/** Lets the deadline of an unfinished rollout count from now (S2). */
export function withNewDeadline(overlay: Overlay, service: Service): Service {
  if (currentOf(overlay, service)?.result === 'complete') return service;
  const { status } = service;
  return { ...service, status: { ...status, rollout: { ...status.rollout, since: overlay.time } } };
}

/** Records whether the update of its app, if it has one, is to start the service. */
function withResumes(service: Service, resumes: true | undefined): Service {
  const [run, { status }] = [activeUpdate(service), service];
  if (run === undefined || run.resumes === resumes) return service;
  const update = { ...status.update, run: withField(run, 'resumes', resumes) };
  return { ...service, status: { ...status, update } };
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
