// The one way in which a hold (src/model/holds/) stops an app and starts it again.
// The step of the hold keeps new replicas from starting. Only a user's stop sets `spec.stopped`, so it outlasts any hold.

import { unreachable } from '../../../lib/assert.ts';
import type { AppMembers } from '../../../model/apps.ts';
import { isAttempt, serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Assignment, Service, Volume } from '../../../model/objects.ts';
import { pinsOf } from '../../../model/scheduling/app.ts';
import { isFaultOfNode, isReserving, isTrial } from '../../../model/services/replica.ts';
import { resumedMembers } from '../../../model/services/resumption.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import { mountsVolume } from '../../../model/services/volumes.ts';
import {
  type OperationIntent,
  replicasToEnd,
  membersStoppedFor,
  usersOf,
} from '../../../model/volumes/operations.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { askToStop } from './assignment-stop.ts';
import { stopping } from './job-run.ts';
import { letResume } from './maintenance.ts';
import { withNewDeadline } from './stopping.ts';

/** An update or undo, which has just recorded its step in the services of the app. */
interface OfUpdate {
  readonly kind: 'update';
  readonly app: AppMembers;
}

type Suspension =
  | OfUpdate
  /** A move, a restore or an import stops all users of its volumes. */
  | { readonly kind: 'operation'; readonly intent: OperationIntent }
  /** A failover or the switch of a mirror replaces the data in this entry. `volume` is the row from before. */
  | { readonly kind: 'replacement'; readonly volume: Volume };

type Resumption =
  | OfUpdate
  /** The users of the volumes continue on `node`. */
  | { readonly kind: 'volumes'; readonly volumes: readonly Volume[]; readonly node: string };

/** A stopped attempt is retried by the rules of its job. */
export function suspendApp(overlay: Overlay, suspension: Suspension): void {
  for (const replica of replicasToStop(overlay, suspension)) {
    if (isAttempt(replica)) overlay.put('assignment', stopping(replica));
    else askToStop(overlay, replica, 'volume');
  }
  if (suspension.kind === 'operation')
    for (const service of untiedServices(overlay, suspension.intent.volumes))
      overlay.put('service', withNodesToResumeOn(overlay, service));
  if (suspension.kind !== 'update') return;
  for (const service of resumedBy(overlay, suspension)) {
    overlay.put('service', withNodesToResumeOn(overlay, service));
  }
}

/** The app starts again where it ran, or where its data is now, even if that node is cordoned. */
export function resumeApp(overlay: Overlay, resumption: Resumption): void {
  if (resumption.kind === 'volumes')
    return letResume(overlay, resumption.node, usersOf(resumption.volumes, overlay));
  for (const service of resumedBy(overlay, resumption)) {
    overlay.put('service', withNodesToResumeOn(overlay, withNewDeadline(overlay, service)));
  }
}

/** The services that a restore stops only for their version. No volume ties them to its node. */
const untiedServices = (overlay: Overlay, volumes: readonly Volume[]): readonly Service[] =>
  membersStoppedFor(volumes, overlay)
    .slice(usersOf(volumes, overlay).length)
    .flatMap(({ metadata }) => overlay.get('service', metadata.name) ?? []);

function replicasToStop(overlay: Overlay, suspension: Suspension): readonly Assignment[] {
  switch (suspension.kind) {
    case 'update':
      // The services may be on several nodes, so their reconcilers stop them, in the order of their dependencies.
      return suspension.app.jobs.flatMap(({ metadata }) =>
        overlay.assignmentsOfService(serviceNameOf(metadata.name)),
      );
    case 'operation':
      return replicasToEnd(suspension.intent, overlay).filter(
        (one) => isAttempt(one) || one.spec.evicted !== true,
      );
    case 'replacement': {
      // Also those that have failed for the lack of the data.
      const { metadata, status } = suspension.volume;
      return overlay
        .assignmentsOfNode(status.node ?? '')
        .filter(({ spec }) => mountsVolume(spec.workload, metadata.name))
        .filter((one) => isReserving(one) || (!isAttempt(one) && isFaultOfNode(one)));
    }
    default:
      return unreachable(suspension);
  }
}

/** The current rows of the services that the update stops and starts. */
const resumedBy = (overlay: Overlay, { app }: OfUpdate): readonly Service[] =>
  app.services
    .flatMap(({ metadata }) => overlay.get('service', metadata.name) ?? [])
    .filter((one) => activeUpdate(one)?.resumes === true);

export function withNodesToResumeOn(overlay: Overlay, service: Service): Service {
  const { metadata, status } = service;
  const replicas = overlay.assignmentsOfService(metadata.name).filter((one) => !isTrial(one));
  const nodes = new Set([
    ...(status.resumesOn ?? []),
    ...replicas.map(({ spec }) => spec.node),
    ...pinsOf({ members: [service] }).map(({ node }) => node),
    ...(status.appNode === undefined ? [] : [status.appNode.name]),
  ]);
  const resumesOn = [...nodes].filter((name) => overlay.get('node', name) !== undefined);
  return { ...service, status: withField(status, 'resumesOn', resumesOn) };
}

/** Once the whole app of `service` runs again, cordons apply to it as before. */
export function maybeEndResumption(overlay: Overlay, service: Service): void {
  for (const one of resumedMembers(service, () => overlay.services()))
    overlay.put('service', { ...one, status: withField(one.status, 'resumesOn', undefined) });
}
