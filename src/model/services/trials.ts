// Trial replicas. Before a planned move stops a service, a held replica on the target node
// fetches its image and files, which shows that it could start there. They are unrelated to the trials of
// updates (agent/trials/), which run services in isolation.
//
// T1. A trial is never released. It holds no slot and reserves nothing, so rollouts, placement and data
//     ignore it.
// T2. It is deleted as soon as it is asked to stop or is lost. Its node keeps the image and the files for the
//     replica that follows.
// T3. A trial that has failed stays, and its agent tries again. It is the record of why the move waits.

import type { Assignment } from '../objects.ts';
import { failureOf } from '../scheduling/avoidance.ts';
import { isActiveReplica, isFaultOfNode, isHeld, isTrial } from './replica.ts';

export const trialsOn = (node: string, replicas: readonly Assignment[]): readonly Assignment[] =>
  replicas.filter((one) => isTrial(one) && one.spec.node === node);

export const isFailedTrial = (one: Assignment): boolean => isTrial(one) && one.status.state === 'failed';

export const isDoneTrial = (one: Assignment): boolean => isTrial(one) && one.status.preparation === 'done';

/** Whether a move must prepare its target for this replica. One that is restarting counts, but not one that cannot start anyway. */
export const needsTrial = (one: Assignment): boolean =>
  isActiveReplica(one) &&
  !isHeld(one) &&
  one.status.state !== 'pending' &&
  !isFaultOfNode(one) &&
  one.status.reason !== 'BUILD_FAILED';

/** Why a move waits for a failed trial, with a hint. */
export function trialFailure(trial: Assignment): string {
  const { service, node } = trial.spec;
  return `${service} could not be prepared on ${node} (${failureOf(trial)}): the move continues once ${node} can get its image or files`;
}
