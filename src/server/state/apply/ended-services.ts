// Services of a Compose file that have ended by themselves, and that their restart policy leaves down.
// E1. A file does not say which services are meant to end. One that looks like a server fails with EXITED when it exits with status 0,
//     so that its app does not count as ready.
// E2. As under Compose, a start of the service, of its app or of its file runs it again. Steps have their own rules.

import { verdictUnder } from '../../../model/holds/admission.ts';
import { holdOfService } from '../../../model/holds/hold.ts';
import { importLabel } from '../../../model/import-label.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { isCompleted, isEnded, isInterrupted, isLive } from '../../../model/services/replica.ts';
import { rolloutDefaults } from '../../../model/services/rollout-policy.ts';
import type { Overlay } from '../overlay.ts';

/** A client of other services, such as one that creates a bucket or migrates a database, may take this long to finish. */
const setupSecondsMax = 600;

const followsCompose = ({ levelAfter }: Overlay, { metadata, spec }: Service): boolean =>
  levelAfter >= 6 &&
  spec.app !== undefined &&
  spec.restart === 'on-failure' &&
  importLabel in metadata.labels;

/** E1. `before`: the status that `replica` had until now. */
export function withUnexpectedExit(
  overlay: Overlay,
  replica: Assignment,
  before: Assignment['status'],
): Assignment {
  if (!isCompleted(replica) || !isLive(replica)) return replica;
  const service = overlay.get('service', replica.spec.service);
  if (service === undefined || !followsCompose(overlay, service)) return replica;
  const since = before.state === 'running' ? (before.readySince ?? before.startedAt) : undefined;
  const seconds = (Date.parse(overlay.time) - Date.parse(since ?? overlay.time)) / 1_000;
  if (before.reason !== 'EXITED' && !isServer(overlay, service, seconds)) return replica;
  return { ...replica, status: { ...replica.status, state: 'failed', reason: 'EXITED' } };
}

/** `seconds`: how long it has run. */
function isServer(overlay: Overlay, { metadata, spec }: Service, seconds: number): boolean {
  if (spec.ports.length > 0 || spec.health?.ready !== undefined) return true;
  const members = overlay.membersOf(spec.app ?? '');
  const isClient =
    spec.dependsOn !== undefined && !members.some((one) => one.spec.dependsOn?.includes(metadata.name));
  return seconds >= (isClient ? setupSecondsMax : rolloutDefaults.healthySeconds);
}

/** Whether a start runs it again (E2). */
export const startsAgain = (overlay: Overlay, service: Service): boolean =>
  followsCompose(overlay, service) &&
  service.spec.stopped !== true &&
  verdictUnder(holdOfService(service), 'restart') !== 'refuse' &&
  overlay
    .assignmentsOfService(service.metadata.name)
    .filter(
      ({ spec }) => spec.serviceUid === service.metadata.uid && spec.revision === service.status.revision,
    )
    .some((one) => isLive(one) && isEnded(one) && !isInterrupted(one));
