// `restartWith`: restarts a member of an app after the replicas of one of its dependencies were replaced.
// D1. Only a revision of the dependency counts, such as an update, an undo or `orion restart`. A crash or a move does not, and neither
//     does a revert that has kept the replicas.
// D2. Replicas that were created after that revision began are not restarted: they have waited for it (W2 and W7 of
//     control/services/dependencies.ts). So a change of both services restarts the dependent once.
// D3. The restart waits until the rollouts of the dependent and of all these dependencies are complete, including the restarts that
//     they are due themselves. It begins in the entry that completes the last one, so the app never looks finished in between.

import type { Assignment, Service } from '../../../model/objects.ts';
import { directCausesOf, isStep, restartCausesOf } from '../../../model/services/dependencies.ts';
import { isEnded, isLive } from '../../../model/services/replica.ts';
import { createdIndexOf } from '../../../model/uid.ts';
import type { Overlay } from '../overlay.ts';
import { currentOf, repeatRevision } from './revision.ts';

/** Called when the rollout of `completed` has become complete. */
export function restartDependents(overlay: Overlay, completed: Service): void {
  const { app } = completed.spec;
  if (app === undefined) return;
  const { name } = completed.metadata;
  const members = overlay.membersOf(app);
  const isComplete = (service: Service): boolean => currentOf(overlay, service)?.result === 'complete';
  const isDue = (service: Service): boolean =>
    directCausesOf(service, members).some((dependency) => hasOutlived(overlay, service, dependency));
  const isAffected = (service: Service): boolean =>
    service.metadata.name === name
      ? currentOf(overlay, service)?.reverts === undefined // A restart would hide that its own update has failed.
      : restartCausesOf(service, members).some(({ metadata }) => metadata.name === name);
  const due = members.filter((service) => isAffected(service) && isComplete(service) && isDue(service));
  const restarted = due.filter((service) =>
    restartCausesOf(service, members).every((one) => isComplete(one) && !due.includes(one)),
  ); // D3
  for (const service of restarted) repeatRevision(overlay, service);
}

/** D1, D2. It compares log indexes, because the clocks of leaders may differ. A step is never run a second time. */
function hasOutlived(overlay: Overlay, service: Service, dependency: Service): boolean {
  const began = currentOf(overlay, dependency)?.index;
  if (began === undefined || isStep(service.spec)) return false;
  const replicasOf = ({ metadata }: Service): readonly Assignment[] =>
    overlay.assignmentsOfService(metadata.name).filter(isLive);
  return (
    replicasOf(dependency).some((one) => createdIndexOf(one.metadata.uid) > began) &&
    replicasOf(service).some((one) => !isEnded(one) && createdIndexOf(one.metadata.uid) < began)
  );
}
