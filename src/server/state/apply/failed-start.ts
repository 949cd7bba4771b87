// Decides whether an attempt that its node could not start is placed again without using a retry. Its run then
// stays active, so a message of a queue keeps its delivery, too.
// F1. It must be certain that the program did not run, and never will.
// F2. Another attempt must have a chance: an untried node could take it, or the cause is the disk, for which the run can wait. So a
//     mistyped command fails once each node has tried it.
// F3. The number of such attempts is bounded, and they back off like retries.

import { jobLimits } from '../../../lib/limits.ts';
import { agentSupports } from '../../../model/capabilities.ts';
import type { Attempt } from '../../../model/jobs/job-schema.ts';
import { asService, uncountedAttempts } from '../../../model/jobs/jobs.ts';
import type { Assignment, Run } from '../../../model/objects.ts';
import { freeCapacityOf, misfit } from '../../../model/scheduling/fit.ts';
import { isBoundElsewhere } from '../../../model/services/binding.ts';
import { isFaultOfNode } from '../../../model/services/replica.ts';
import type { Overlay } from '../overlay.ts';

/** Of one task. Their backoff outlasts the time in which the leader learns of a full disk. */
const uncountedMax = 4;

/** In errors of the system and of container engines, and in that of agent/sources/disk-space.ts. */
const outOfSpace = /ENOSPC|EDQUOT|no space left|free some disk space/i;

/** `ended`: the assignment of `attempt`, with its last report. */
export function isUncounted(
  overlay: Overlay,
  { run, attempt }: { readonly run: Run; readonly attempt: Attempt },
  ended: Assignment,
): boolean {
  const { reason, message = '', startedAt = attempt.startedAt } = ended.status;
  if (!isFaultOfNode(ended)) return false;
  if (attempt.state !== 'pending' || startedAt !== undefined) return false; // F1
  const earlier = uncountedAttempts(run, attempt.task);
  if (earlier.length >= uncountedMax || run.status.history.length >= jobLimits.attemptsMax) return false; // F3
  // F1: an older agent starts it after all if it can save its set before it gets the next one.
  if (reason === 'SET_NOT_SAVED') return agentSupports(overlay.get('node', attempt.node), 'level3');
  if (outOfSpace.test(message)) return true;
  // F1: an engine may have started the container, and then failed to respond.
  if (reason === 'SPAWN_FAILED' && ended.spec.workload.runtime === 'container') return false;
  return hasUntriedNode(overlay, run, attempt.task);
}

/** Whether a node that has not tried the task could take it (F2). */
function hasUntriedNode(overlay: Overlay, { spec, status }: Run, index: number): boolean {
  const job = overlay.get('job', spec.job);
  if (job === undefined || job.spec.app !== undefined) return false;
  const service = asService(job);
  const tried = new Set(status.history.filter(({ task }) => task === index).map(({ node }) => node));
  return overlay.nodes().some((one) => {
    const node = one.metadata.name;
    if (tried.has(node) || isBoundElsewhere(service, { index, node })) return false;
    return misfit(service, one, freeCapacityOf(one, [])) === undefined;
  });
}
