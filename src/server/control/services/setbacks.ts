// Words why a rollout fails or is late.

import type { Setback } from '../../../model/metadata.ts';
import type { Cause } from '../../../model/metadata.ts';
import type { Assignment } from '../../../model/objects.ts';
import { isUnknown, lastLinesHeading, messageOfReplica } from '../../../model/services/replica.ts';
import type { View } from '../../state/view.ts';

/** `WHAT: REASON: MESSAGE`. */
export function quoting(what: string, { reason, message }: Cause, { level }: Pick<View, 'level'>): Setback {
  const text = [what, reason, message].filter(Boolean).join(': ');
  if (level < 6 || text === what) return { message: text };
  return { message: text, cause: { ...(reason !== undefined && { reason }), message } };
}

function causeOf(replica: Assignment): Cause {
  const { reason, exitCode } = replica.status;
  return { reason, message: messageOfReplica(replica) || (exitCode ? `exit code ${exitCode}` : '') };
}

/** Without the last log lines. */
export function briefCauseOf(replica: Assignment): Cause {
  const { reason, message } = causeOf(replica);
  return { reason, message: message.replace(lastLinesHeading, '\n').split('\n')[0] ?? '' };
}

/** How a replica failed, with its last log lines. */
export function setbackOf(replica: Assignment, view: Pick<View, 'level'>): Setback {
  const { index, node } = replica.spec;
  const what = `replica ${index} ${isUnknown(replica) ? 'is unknown' : 'failed'} on ${node}`;
  return quoting(what, causeOf(replica), view);
}
