// Describes what an unfinished rollout waits for, in the terms of the user who follows it.

import type { Assignment, Service } from '../../../model/objects.ts';
import { isStep } from '../../../model/services/dependencies.ts';
import { notePrefix } from '../../../model/services/output.ts';
import { rollingOut } from '../../../model/services/progress.ts';
import {
  isCompleted,
  isLive,
  isReady,
  isWaiting,
  lastLinesHeading,
  warningPrefix,
} from '../../../model/services/replica.ts';
import type { Rollout } from '../../../model/services/rollout.ts';

export interface RolloutWait {
  /** Such as `downloading the image redis:7: 12Mi of 40Mi`. */
  readonly text: string;
  /** The last line that a failing check or program has written. */
  readonly output: string | undefined;
}

/** For the first line of a message, when the output that it announces does not follow. */
export const withoutHeading = (line: string): string => line.replace(lastLinesHeading.trimEnd(), '');

/** `replicas`: those with the name of `service`. */
export function waitOf(service: Service, rollout: Rollout, replicas: readonly Assignment[]): RolloutWait {
  const current = replicas.filter(
    (one) =>
      isLive(one) && one.spec.serviceUid === service.metadata.uid && one.spec.revision === rollout.revision,
  );
  const unready = current.filter((one) => !isReady(one) && !isCompleted(one));
  const replica = unready.find(({ status }) => status.message !== undefined) ?? unready[0];
  const [first = '', ...lines] = (replica?.status.message ?? '')
    .split('\n')
    .filter((line) => !line.startsWith(warningPrefix) && !line.startsWith(notePrefix));
  const text =
    replica === undefined ? serviceText(service, rollout) : replicaText(replica, withoutHeading(first));
  const count = `${current.length - unready.length} of ${rollout.desired} ready`;
  return { text: rollout.desired > 1 ? `${count}; ${text}` : text, output: lines.at(-1) };
}

function serviceText(
  { spec }: Service,
  { state, revision, message, desired, updated, old }: Rollout,
): string {
  if (state === 'waiting') return 'starting';
  if (message !== rollingOut(revision).message) return message.replace('the first replicas wait', 'waiting');
  if (updated === 0 && old === 0) return 'starting';
  if (updated < desired) return updated === 0 ? 'starting' : 'replacing the next replica';
  return isStep(spec) ? 'running the step' : 'checking that it stays healthy';
}

/** `cause`: its message without the output. */
function replicaText({ spec, status }: Assignment, cause: string): string {
  const { workload, health, node } = spec;
  const because = cause === '' ? '' : `: ${cause}`;
  if (isWaiting(status)) return preparationText(workload, cause);
  if (status.state === 'failed') return `failed on ${node}, trying again${because}`;
  if (status.state !== 'running') return `starting on ${node}`;
  const hasCheck =
    health?.ready !== undefined || status.image?.hasCheck === true || workload.servesModel === true;
  return `waiting for ${hasCheck ? 'its health check' : 'its port to open'}${because}`;
}

/** Rewords the waits of agent/replicas/waits.ts. */
function preparationText({ image, build }: Assignment['spec']['workload'], message: string): string {
  return message
    .replace(/^it waits for its image to be built/, 'building its image')
    .replace(/^it waits for its image/, () => `downloading the image ${image}`)
    .replace(
      /^it waits for its files/,
      build === undefined ? 'fetching its files' : 'fetching and building its files',
    )
    .replace(/^it (is prepared, and )?waits for/, 'waiting for');
}
