// Decides whether new replicas must wait for other services.
// W1. The first replicas of a service wait until the services of `dependsOn` are available. Later ones do not: a
//     restarting database must not keep its clients down. Each run of a job waits.
// W2. Within an app, the first replica of each revision, and on each node, waits until the current revisions of its
//     dependencies are available. A one-shot step must have exited with status 0.
// W3. A dependency in the app that has failed makes its dependents fail, until it recovers or is replaced.
// W4. A new service or job waits for the replicas of a deleted one that write to the same data.
// W5. Nothing starts while an operation of its volume suspends it.
// W6. A revision that has completed does not wait for the failed rollouts of others: any revision of a dependency
//     will do, also one that has ended, and a later revision of a step may have failed.
// W7. A new revision waits for a rollout that will restart a service of its `restartWith`. It would otherwise start twice.
// W8. A job waits while an update has stopped its app, and until that has ended.
// W9. A service or job that has left a lost node waits for the lease of that node.
// W10. `waitFor` ends the wait of W1 or W2 earlier: once the dependency has started, or once it has also failed.

import { blockingHold } from '../../../model/holds/admission.ts';
import { operationSuspending, scopeOfUser } from '../../../model/holds/scope.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { isJobMember, pinsOf } from '../../../model/scheduling/app.ts';
import { indexesOf } from '../../../model/scheduling/every-node.ts';
import {
  dependenciesOf,
  dependencyFailed,
  dependencyMissing,
  directCausesOf,
  isStep,
  restartCausesOf,
} from '../../../model/services/dependencies.ts';
import { isRevert, progressingType, stoppedReason } from '../../../model/services/progress.ts';
import { formerWriter } from '../../../model/services/recreate.ts';
import {
  hasRun,
  isCompleted,
  isEnded,
  isHeld,
  isLive,
  isReady,
  isUnknown,
} from '../../../model/services/replica.ts';
import { leasedBy } from '../../../model/services/written-data.ts';
import { awaitedLease } from '../../state/lease-successors.ts';
import { rowsOf } from '../../state/rows.ts';
import type { View } from '../../state/view.ts';
import type { Wait } from '../wait.ts';
import { currentOf, isStuck, slotsOf } from './slots.ts';

/** What `service`, or the job that it stands for, waits for; a failure comes first. Undefined if it may start. */
export function awaited(service: Service, view: View): Wait | undefined {
  const rows = rowsOf(view);
  const hold =
    operationSuspending(service, rows) ?? // W5
    (isJobMember(service) ? blockingHold('job', scopeOfUser(service, rows)) : undefined); // W8
  if (hold !== undefined) return { subject: hold.title };
  const lease = waitForLease(service, view);
  if (lease !== undefined) return lease;
  const { app } = service.spec;
  const waits = dependenciesOf(service.spec).flatMap(({ name }): Wait | [] => {
    const dependency = view.services.get(name);
    if (dependency !== undefined && hasGoneFarEnough(dependency, service, view)) return [];
    if (app !== undefined && dependency?.spec.app === app)
      return hasCurrentReplica(service, view) ? [] : (waitInAppFor(service, dependency, view) ?? []);
    return isAvailable(dependency) || hasStarted(service, view) ? [] : { subject: `the service ${name}` };
  });
  return (
    waits.find(({ failure }) => failure !== undefined) ??
    waits[0] ??
    waitForRestart(service, view) ??
    waitForData(service, view)
  );
}

/** Whether `waitFor` of `service` ends its wait for `dependency` (W10). */
function hasGoneFarEnough(dependency: Service, service: Service, view: View): boolean {
  const { name } = dependency.metadata;
  const { waitFor = {} } = service.spec;
  if (!Object.hasOwn(waitFor, name)) return false;
  const slots = slotsOf(dependency, view.assignmentsOfService(name));
  const old = revisionOf(service, view)?.result === 'complete' ? slots.flatMap((slot) => slot.old) : []; // W6
  const replicas = [...currentOf(slots), ...old].filter(isLive);
  return replicas.some(waitFor[name] === 'started' ? hasRun : isStuck);
}

/** Whether this change of a replica can end a wait (W10), although its service is not available. */
export const mayEndWait = (before: Assignment, after: Assignment): boolean =>
  !isReady(after) && [hasRun, isStuck].some((holds) => holds(after) && !holds(before));

/** W9. Apply checks the node that is chosen. */
function waitForLease(service: Service, view: View): Wait | undefined {
  const { app, mounts, volumes, container } = service.spec;
  if ((app ?? mounts ?? volumes ?? container?.shares) === undefined) return undefined;
  const home = pinsOf({ members: [service] })[0]?.node ?? service.status.appNode?.name;
  const subject = awaitedLease(service, home, rowsOf(view));
  return subject === undefined ? undefined : { subject };
}

/** The wait for a rollout that would restart the service again (W7). */
function waitForRestart(service: Service, view: View): Wait | undefined {
  const { app, restartWith } = service.spec;
  const isRollingOut = ({ metadata, spec }: Service): boolean =>
    spec.stopped !== true && view.revisionsOf(metadata.name).at(-1)?.result === 'progressing';
  if (app === undefined || restartWith === undefined) return undefined;
  if (!isRollingOut(service) || hasCurrentReplica(service, view)) return undefined;
  const members = view.membersOf(app);
  const cause = directCausesOf(service, members)
    .flatMap((dependency) => restartCausesOf(dependency, members))
    .find(isRollingOut);
  return cause && { subject: `the rollout of ${cause.metadata.name}` };
}

/** Whether the service is past its first replicas, which alone wait for dependencies (W1). */
function hasStarted(service: Service, view: View): boolean {
  const { name, uid } = service.metadata;
  if (isJobMember(service)) return false;
  if (view.assignmentsOfService(name).some(({ spec }) => spec.serviceUid === uid)) return true;
  // A stopped service starts like a new one, so it waits again.
  const { reason } = service.status.conditions.find(({ type }) => type === progressingType) ?? {};
  if (reason === stoppedReason || reason === dependencyMissing || reason === dependencyFailed) return false;
  return view.revisionsOf(name).some((row) => row.serviceUid === uid && row.result === 'complete');
}

/** W2. Also true if it asks for none. A held replica that a move has left alone on its target does not count. */
function hasCurrentReplica(service: Service, view: View): boolean {
  if (isJobMember(service)) return false;
  const replicas = view.assignmentsOfService(service.metadata.name);
  const slots = slotsOf(service, replicas);
  return slots.length === 0 || (currentOf(slots).length > 0 && !replicas.every(isHeld));
}

/** The wait for a dependency within the same app, if any (W2, W6). */
function waitInAppFor(service: Service, dependency: Service, view: View): Wait | undefined {
  const wait = waitInApp(dependency, view);
  const own = revisionOf(service, view);
  if (wait === undefined || own?.result !== 'complete') return wait;
  if (!isStep(dependency.spec)) {
    const current = currentOf(slotsOf(dependency, view.assignmentsOfService(dependency.metadata.name)));
    const hasExited = current.some(({ status }) => status.reason === 'EXITED');
    return isAvailable(dependency) || hasExited ? undefined : wait;
  }
  const isLater = (revisionOf(dependency, view)?.index ?? 0) > own.index;
  return isLater && wait.failure !== undefined ? undefined : wait;
}

const revisionOf = ({ metadata, status }: Service, view: View): RevisionRow | undefined =>
  view.revisionsOf(metadata.name).find(({ revision }) => revision === status.revision);

/** Says whether a dependency in the same app is still awaited, or has failed (W2, W3). */
function waitInApp(dependency: Service, view: View): Wait | undefined {
  const { metadata, spec, status } = dependency;
  const { name } = metadata;
  const progressing = status.conditions.find(({ type }) => type === progressingType);
  const failed = progressing?.status === 'False' ? progressing : undefined;
  const failure = failed && { failure: failed.message.split('\n')[0] ?? '' };
  const current = currentOf(slotsOf(dependency, view.assignmentsOfService(name)));
  if (!isStep(spec)) {
    const isUp = status.ready > 0 || status.desired === 0 || current.some(isCompleted);
    if (isAvailable(dependency) && isUp) return undefined;
    return { subject: `the service ${name}`, ...(failed && !isRevert(failed) && failure) };
  }
  const subject = `the step ${name}`;
  if (spec.stopped === true) return { subject: `${subject}, which is stopped` };
  // A revert would pass the success of the earlier revision off as that of the requested one.
  if (failed !== undefined && isRevert(failed)) return { subject, ...failure };
  if (current.filter(isCompleted).length === indexesOf(dependency).length) return undefined;
  const broken = current.find((one) => isUnknown(one) || (isEnded(one) && !isCompleted(one)));
  if (broken === undefined) return { subject, ...(!current.some(isLive) && failure) };
  const { exitCode, reason } = broken.status;
  const how = isUnknown(broken)
    ? 'its result is unknown'
    : `it ended with ${exitCode === undefined || exitCode === 0 ? reason : `status ${exitCode}`}`;
  return { subject, failure: `${how}: see \`orion logs ${name}\`; \`orion restart ${name}\` runs it again` };
}

/** W4. Apply checks the node that is chosen; here only the nodes with its data are known. */
function waitForData(service: Service, view: View): Wait | undefined {
  const { name, uid } = service.metadata;
  if (view.assignmentsOfService(name).some(({ spec }) => spec.serviceUid === uid)) return undefined;
  const replicas =
    leasedBy(service.spec).length > 0
      ? [...view.assignments.values()]
      : pinsOf({ members: [service] }).flatMap(({ node }) => view.assignmentsOfNode(node));
  const writer = formerWriter(service, replicas, (other) => view.services.get(other));
  return writer && { subject: `the end of ${writer.spec.service}, which writes to the same data` };
}

export const isAvailable = (service: Service | undefined): boolean =>
  service?.status.conditions.some(({ type, status }) => type === 'Available' && status === 'True') === true;
