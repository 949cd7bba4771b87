// Splits what agents report of a failure into its parts, so that views can lead with the useful one.

import { withoutEscapes } from '../../lib/escapes.ts';
import type { Condition } from '../../model/metadata.ts';
import type { Assignment } from '../../model/objects.ts';
import { restartCauseIn } from '../../model/services/crashes.ts';
import { isErrorLine, notePrefix } from '../../model/services/output.ts';
import {
  isReplicaReason,
  lastLinesHeading,
  messageOfReplica,
  networkFaultPrefix,
  type ReplicaReason,
  warningPrefix,
} from '../../model/services/replica.ts';

export interface Failure {
  readonly reason: ReplicaReason | undefined;
  /** Such as `exited with code 1`. */
  readonly text: string;
  /** The last lines that the program wrote. */
  readonly output: readonly string[];
}

export function parseFailure(reason: string | undefined, message: string): Failure {
  const [text = '', ...lines] = withoutEscapes(message).replace(lastLinesHeading, '\n').split('\n');
  return {
    reason: isReplicaReason(reason) ? reason : undefined,
    text,
    output: lines.filter((line) => line.trim() !== '' && !line.startsWith(notePrefix)),
  };
}

/** The failure that a condition quotes, or else its whole message. */
export const quotedFailure = ({ cause, message }: Condition): Failure =>
  parseFailure(cause?.reason, cause?.message ?? message);

/** It failed repeatedly, and its current process has not run for long enough to count as recovered. */
export const isRestarted = ({ status }: Assignment): boolean => restartCauseIn(status.message) !== undefined;

/** The text is empty if the replica reports nothing but warnings. */
export function failureOf(replica: Assignment): Failure {
  const { state, reason } = replica.status;
  const message = messageOfReplica(replica)
    .split('\n')
    .filter((line) => state !== 'running' || !line.startsWith(warningPrefix))
    .join('\n');
  const cause = restartCauseIn(message) ?? { reason, message };
  return parseFailure(cause.reason, cause.message);
}

/** The program ended by itself, so only its output can explain why. */
export const isExit = ({ reason }: Failure): boolean =>
  reason === 'CRASHED' || reason === 'CRASH_LOOP' || reason === 'EXITED' || reason === 'EXIT_UNKNOWN';

/** One line whose end a table may cut: `Error: no database (exited with code 1)`. */
export function failureLine(failure: Failure): string {
  const { reason, text, output } = failure;
  if (reason === 'OOM') return `out of memory: ${text}`;
  if (reason === 'NOT_READY') return text.startsWith(networkFaultPrefix) ? text : `ready check: ${text}`;
  const error = isExit(failure) ? output.findLast(isErrorLine) : undefined;
  return error === undefined ? text || (reason ?? '') : `${error} (${text})`;
}

/** Why a replica does not serve, or else its first warning. */
export const reasonText = (replica: Assignment): string =>
  failureLine(failureOf(replica)) || (replica.status.message?.split('\n')[0] ?? '');
